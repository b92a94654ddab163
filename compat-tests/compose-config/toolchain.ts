import { join } from 'node:path'
import { download } from '../runner/download.ts'
import { installOnce, requireProgram } from '../runner/toolchains.ts'

export const composeVersion = '5.5.1'

/** Docker Compose from conda-forge. Its command `config` needs no engine. */
export function dockerCompose(): string {
  const folder = installOnce(`docker-compose-${composeVersion}`, (target) => {
    const create = ['create', '--quiet', '--yes', `--prefix=${join(target, 'env')}`]
    const source = ['--override-channels', '--channel=conda-forge']
    const wanted = `docker-compose=${composeVersion}`
    download(requireProgram('micromamba'), [...create, ...source, wanted], target)
  })
  return join(folder, 'env/bin/docker-compose')
}
