import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { root } from '../repository/sources.ts'

const run = promisify(execFile)

/** The variables of this process, without what `npm test` says about the checkout. */
export function variablesForNpm(): NodeJS.ProcessEnv {
  const own = /^npm_(package|lifecycle|config_(local_prefix|allow_scripts))/i
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !own.test(name)))
}

export function npm(folder: string, ...args: string[]) {
  const options = { cwd: folder, env: variablesForNpm(), shell: process.platform === 'win32' }
  return run('npm', args, options)
}

/**
 * Packs the build that is there, and returns the path of the archive. The script `prepare` could
 * replace dist/ while other tests use it.
 */
export async function pack(destination: string): Promise<string> {
  const { stdout } = await npm(destination, 'pack', '--silent', '--ignore-scripts', root)
  return join(destination, stdout.trim())
}
