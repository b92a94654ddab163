import { execFileSync } from 'node:child_process'
import { realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { download } from '../runner/download.ts'
import { installOnce, quietNpm, requireProgram } from '../runner/toolchains.ts'

export const confluentVersion = '1.11.1'
export const nestVersion = '12.9.0'
const LIBRDKAFKA = '2.14.1'
const PACKAGES = [
  `@confluentinc/kafka-javascript@${confluentVersion}`,
  ...['common', 'core', 'microservices'].map((name) => `@nestjs/${name}@${nestVersion}`),
  ...['kafkajs@2.2.4', 'vitest@5', 'vite@8', 'jest@30', 'msw@3', 'node-gyp@13'],
]

/**
 * Installs the clients and the test runners, and returns their folder. Confluent's client is
 * compiled against the librdkafka of conda-forge, since its install script downloads a binary.
 */
export function nodeAppModules(): string {
  const librdkafka = installOnce(`librdkafka-${LIBRDKAFKA}`, (target) => {
    const create = ['create', '--quiet', '--yes', `--prefix=${join(target, 'env')}`]
    const source = ['--override-channels', '--channel=conda-forge', `librdkafka=${LIBRDKAFKA}`]
    download(requireProgram('micromamba'), [...create, ...source], target)
  })
  const prefix = realpathSync(join(librdkafka, 'env'))
  const folder = installOnce(`node-apps-${confluentVersion}-${process.version}`, (target) => {
    requireProgram('g++')
    writeFileSync(join(target, 'package.json'), '{ "private": true }\n')
    download('npm', ['install', ...quietNpm, ...PACKAGES], target)
    const words = ['rebuild', '--jobs=2', `--nodedir=${join(process.execPath, '../..')}`]
    execFileSync(join(target, 'node_modules/.bin/node-gyp'), words, {
      cwd: join(target, 'node_modules/@confluentinc/kafka-javascript'),
      stdio: ['ignore', 'ignore', 'pipe'],
      env: {
        ...process.env,
        BUILD_LIBRDKAFKA: '0',
        // In CXXFLAGS, this folder would come after the headers of Debian's older librdkafka-dev.
        CXX: `g++ -I${prefix}/include/librdkafka`,
        CXXFLAGS: '-O0 -w',
        LDFLAGS: `-L${prefix}/lib -Wl,-rpath,${prefix}/lib`,
      },
    })
  })
  return join(folder, 'node_modules')
}
