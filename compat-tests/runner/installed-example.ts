import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { pack, variablesForNpm } from '../../test/package/pack.ts'
import { compatFolder } from './toolchains.ts'

/** Installs the packed package into a copy of an example, as its README says. */
export async function installedExample(name: string) {
  const folder = mkdtempSync(join(tmpdir(), `ottla-${name}-`))
  process.on('exit', () => rmSync(folder, { recursive: true }))
  const inFolder = { cwd: folder, env: variablesForNpm(), encoding: 'utf8' } as const
  cpSync(join(compatFolder, '../examples', name), folder, {
    recursive: true,
    filter: (path) => !['node_modules', 'package-lock.json'].includes(basename(path)),
  })
  const quiet = ['--prefer-offline', '--ignore-scripts', '--no-audit', '--no-fund']
  execFileSync('npm', ['install', '--no-save', await pack(folder), ...quiet], inFolder)
  const jsonIn = (path: string) => JSON.parse(readFileSync(join(folder, path), 'utf8'))
  return { inFolder, jsonIn }
}
