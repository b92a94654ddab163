import { join } from 'node:path'
import { download } from '../runner/download.ts'
import { installOnce, requireProgram } from '../runner/toolchains.ts'

export const kafkaConnectPyVersion = '1.0.0'

/** A folder for PYTHONPATH, with kafka-connect-py. */
export function kafkaConnectPy(): string {
  return installOnce(`kafka-connect-py-${kafkaConnectPyVersion}`, (folder) => {
    const venv = join(folder, 'venv')
    download(requireProgram('python3'), ['-m', 'venv', venv], folder)
    const pip = ['-m', 'pip', '--disable-pip-version-check', 'install', '--quiet']
    const wanted = [`--target=${folder}`, `kafka-connect-py==${kafkaConnectPyVersion}`]
    download(join(venv, 'bin/python'), [...pip, ...wanted], folder)
  })
}
