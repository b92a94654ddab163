import { execFile } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, inject, onTestFinished } from 'vitest'
import { INSTANCE_LIST } from '../instance-list.ts'
import { root } from '../repository/sources.ts'
import { endInput, OttlaProcess } from '../unit/cli/process.ts'
import { npm, pack } from './pack.ts'

export { pack, variablesForNpm } from './pack.ts'

const run = promisify(execFile)
/** Generous, since npm, a compiler or a test runner has to start while other tests are running. */
export const TIMEOUT_MS = 120_000

/** The two ways in which users get the package. */
export const INSTALLS = [
  { how: 'with its optional packages', flags: [] as string[] },
  { how: 'with --omit=optional', flags: ['--omit=optional'] },
]

/** A project outside the checkout, in which npm has installed the packed package. */
export class Project {
  folder = ''

  /**
   * Exists during the tests of the current suite. `tools` are packages of the checkout that the
   * project uses besides.
   */
  constructor(flags: readonly string[] = [], tools: readonly string[] = []) {
    beforeAll(async () => {
      this.folder = mkdtempSync(join(tmpdir(), 'ottla-project-'))
      cpSync(await installed(flags), this.folder, { recursive: true, verbatimSymlinks: true })
      for (const name of tools) {
        symlinkSync(join(root, 'node_modules', name), this.path('node_modules', name), 'junction')
      }
    }, TIMEOUT_MS)
    afterAll(() => rmSync(this.folder, { recursive: true }))
  }

  get main(): string {
    return this.path('node_modules/ottla/dist/main.js')
  }

  path(...parts: string[]): string {
    return join(this.folder, ...parts)
  }

  write(name: string, content: string | Buffer): string {
    writeFileSync(this.path(name), content)
    return this.path(name)
  }

  /**
   * Resolves to the output. The variables of this process stay here: NODE_PATH would lead into the
   * checkout.
   */
  async node(args: readonly string[], variables: Record<string, string> = {}): Promise<string> {
    const env = { PATH: process.env['PATH'], ...INSTANCE_LIST, ...variables }
    const options = { cwd: this.folder, env, timeout: TIMEOUT_MS, maxBuffer: 1 << 26 }
    return (await run(process.execPath, args, options)).stdout.trim()
  }

  /** Starts a command that runs until the end of the test. */
  start(...argv: string[]): OttlaProcess {
    const command = new OttlaProcess(argv, this.folder, {}, this.main)
    onTestFinished(async () => {
      command.process.kill('SIGKILL')
      await command.end()
    })
    return command
  }

  /** Runs a command to its end, and returns its output. Throws if it fails. */
  async ottla(line: string, input = ''): Promise<string> {
    const command = this.start(...line.split(' '))
    endInput(command.process, input)
    const { code, stdout, stderr } = await command.end()
    if (code !== 0 || stderr !== '') throw new Error(`ottla ${line} ended with ${code}: ${stderr}`)
    return stdout
  }
}

/**
 * Returns a project in which npm has installed the package. That takes seconds, so all test files
 * of a run copy the same one.
 */
async function installed(flags: readonly string[]): Promise<string> {
  const shared = inject('sharedFolder')
  const folder = join(shared, `installed${flags.join('')}`)
  if (existsSync(folder)) return folder
  mkdirSync(shared, { recursive: true })
  const unfinished = mkdtempSync(join(shared, 'installing-'))
  writeFileSync(join(unfinished, 'package.json'), '{ "type": "module" }')
  // What `npm ci` has fetched is enough, where the cache still has it.
  const quiet = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=warn']
  const { stderr } = await npm(unfinished, 'install', await pack(unfinished), ...quiet, ...flags)
  writeFileSync(join(unfinished, 'warnings.txt'), stderr)
  try {
    renameSync(unfinished, folder)
  } catch (error) {
    // Another test file may have been faster.
    if (!existsSync(folder)) throw error
  }
  return folder
}
