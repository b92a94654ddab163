import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command, type Finished } from '../runner/command.ts'
import { compatFolder, npmSetting, toolsFolder } from '../runner/toolchains.ts'
import { tool } from './toolchain.ts'

/** A program and its first arguments. */
export type Words = readonly [string, ...string[]]

export interface Installer {
  readonly name: string
  readonly install: () => Words
  /** Runs a command that is installed in the project. It never fetches one. */
  readonly exec: () => Words
  /** Runs Node so that it finds the project's packages. */
  readonly node: () => Words
  /** The files of settings that the project has before the installation. */
  readonly files?: Readonly<Record<string, string>>
}

const registry = npmSetting('registry')
const certificates = npmSetting('cafile')
const caches = join(toolsFolder, 'installer-caches')

/**
 * Every tool uses npm's registry and certificates, has a cache of its own, and reports nothing to
 * its makers.
 */
export const environment = {
  ...(certificates !== 'null' && { NODE_EXTRA_CA_CERTS: certificates }),
  NO_COLOR: '1',
  DO_NOT_TRACK: '1',
  npm_config_registry: registry,
  npm_config_audit: 'false',
  npm_config_fund: 'false',
  npm_config_update_notifier: 'false',
  pnpm_config_registry: registry,
  pnpm_config_update_notifier: 'false',
  pnpm_config_store_dir: join(caches, 'pnpm-store'),
  pnpm_config_cache_dir: join(caches, 'pnpm'),
  YARN_NPM_REGISTRY_SERVER: registry,
  YARN_GLOBAL_FOLDER: join(caches, 'yarn'),
  YARN_ENABLE_TELEMETRY: 'false',
  // In CI, Yarn would refuse to write the first lock file.
  YARN_ENABLE_IMMUTABLE_INSTALLS: 'false',
  BUN_CONFIG_REGISTRY: registry,
  BUN_INSTALL_CACHE_DIR: join(caches, 'bun'),
  BUN_RUNTIME_TRANSPILER_CACHE_PATH: join(caches, 'bun-code'),
  DENO_DIR: join(caches, 'deno'),
  DENO_NO_UPDATE_CHECK: '1',
}

const node = (): Words => [process.execPath]
const yarn = (...words: string[]): Words => [process.execPath, tool('yarn'), ...words]
/** Yarn 1 gets its own variables apart, since later versions refuse them. */
const classic = (...words: string[]): Words => [
  'env',
  `YARN_REGISTRY=${registry}`,
  `YARN_CACHE_FOLDER=${join(caches, 'yarn-classic')}`,
  'YARN_DISABLE_SELF_UPDATE_CHECK=true',
  ...node(),
  tool('yarn-classic'),
  ...words,
]

export const NPM: Installer = {
  name: 'npm',
  install: () => ['npm', 'install', '--prefer-offline'],
  exec: () => ['npm', 'exec', '--offline', '--no', '--'],
  node,
}

export const PLUG_N_PLAY: Installer = {
  name: "Yarn with Plug'n'Play",
  install: () => yarn('install'),
  exec: () => yarn('run'),
  node: () => yarn('node'),
  files: { 'yarn.lock': '' },
}

export const BUN: Installer = {
  name: 'Bun',
  install: () => [tool('bun'), 'install'],
  exec: () => [tool('bun'), 'x', '--no-install'],
  node,
}

export const PNPM: Installer = {
  name: 'pnpm',
  install: () => [tool('pnpm'), 'install'],
  exec: () => [tool('pnpm'), 'exec'],
  node,
}

export const YARN_MODULES: Installer = {
  ...PLUG_N_PLAY,
  name: 'Yarn with node_modules',
  files: { 'yarn.lock': '', '.yarnrc.yml': 'nodeLinker: node-modules\n' },
}

export const YARN_CLASSIC: Installer = {
  name: 'Yarn 1',
  install: () => classic('install', '--non-interactive'),
  exec: () => classic('--silent', 'run', '--'),
  node,
}

/** A user's project, with the files of the folder `project`. */
export class Project {
  readonly folder: string
  readonly installer: Installer

  constructor(folder: string, installer: Installer, manifest: object) {
    this.folder = folder
    this.installer = installer

    cpSync(join(compatFolder, 'runtimes/project'), folder, { recursive: true })
    this.write('package.json', JSON.stringify({ name: 'shop', private: true, ...manifest }))
    for (const [name, text] of Object.entries(installer.files ?? {})) this.write(name, text)
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.folder, name), text)
  }

  /** Starts a program in a process group of its own, as a terminal does. */
  start([program, ...words]: Words, variables: Readonly<Record<string, string>> = {}): Command {
    const options = { folder: this.folder, isGroup: true }
    return new Command(program, words, {
      environment: { ...environment, ...variables },
      ...options,
    })
  }

  /** Returns all that a program has printed. Throws unless it ends by itself with the code 0. */
  async run(words: Words, variables?: Readonly<Record<string, string>>): Promise<string> {
    const finished = await this.start(words, variables).finish(15 * 60_000)
    if (finished.code === 0 && !/Warning: FFI/.test(outputOf(finished))) return outputOf(finished)
    throw new Error(`${words.join(' ')} ended with ${finished.code}: ${outputOf(finished)}`)
  }
}

export function outputOf({ stdout, stderr }: Finished): string {
  return `${stdout}${stderr}`
}
