import { join } from 'node:path'
import { download } from '../runner/download.ts'
import { installOnce, requireProgram } from '../runner/toolchains.ts'

export const pythonClientVersion = '1.0.0'

/** A folder for PYTHONPATH, with kafka-connect-py. */
export function pythonClient(): string {
  return installOnce(`kafka-connect-py-${pythonClientVersion}`, (folder) => {
    const venv = join(folder, 'venv')
    download(requireProgram('python3'), ['-m', 'venv', venv], folder)
    const pip = ['-m', 'pip', '--disable-pip-version-check', 'install', '--quiet']
    const wanted = [`--target=${folder}`, `kafka-connect-py==${pythonClientVersion}`]
    download(join(venv, 'bin/python'), [...pip, ...wanted], folder)
  })
}
