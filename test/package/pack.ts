import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { root } from '../repository/sources.ts'

const run = promisify(execFile)

/** The variables of this process, without what `npm test` says about the checkout. */
export function variablesForNpm(): NodeJS.ProcessEnv {
  const own = /^npm_(package|lifecycle|config_(local_prefix|allow_scripts))/i
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !own.test(name)))
}

export async function npm(folder: string, ...args: string[]): Promise<string> {
  const options = { cwd: folder, env: variablesForNpm(), shell: process.platform === 'win32' }
  return (await run('npm', args, options)).stdout.trim()
}

/**
 * Packs a copy of the checkout, and returns the path of the archive. In the checkout itself npm
 * would run `prepare`, which replaces dist/ while other tests use it.
 */
export async function pack(destination: string): Promise<string> {
  const copy = join(destination, 'checkout')
  mkdirSync(copy)
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  manifest.scripts.prepare = undefined
  // Other tests are writing to the cache.
  const filter = (path: string) => !path.endsWith('.compile-cache')
  for (const name of manifest.files.filter((each: string) => !each.startsWith('!'))) {
    cpSync(join(root, name), join(copy, name), { recursive: true, filter })
  }
  writeFileSync(join(copy, 'package.json'), JSON.stringify(manifest))
  const name = await npm(copy, 'pack', '--silent', '--pack-destination', destination)
  rmSync(copy, { recursive: true })
  return join(destination, name)
}
