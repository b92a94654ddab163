import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const HERE = fileURLToPath(new URL('.', import.meta.url))

/** Each release has a folder here, named by its commit. */
export const RELEASES = readdirSync(HERE).filter((name) => /^[0-9a-f]{8}$/.test(name))

/** Only this release keeps its surface and its types. */
export const LAST_RELEASE = RELEASES.find((name) => existsSync(fileOf(name, 'surface.json')))!

export function fileOf(release: string, name: string): string {
  return join(HERE, release, name)
}

/** The caller names the type in which `record.ts` has written the file. */
export function recorded<Content>(release: string, name: string): Content {
  return JSON.parse(readFileSync(fileOf(release, `${name}.json`), 'utf8'))
}

/** Archives keep what git does not: empty folders and the times of files. */
export function archive(release: string, name: string, folder: string, files = ['.']): void {
  const anonymous = ['--owner=0', '--group=0', '--numeric-owner']
  const path = fileOf(release, `${name}.tar.gz`)
  execFileSync('tar', ['-czf', path, ...anonymous, ...files], { cwd: folder })
}

export function extract(release: string, name: string, folder: string): void {
  const input = readFileSync(fileOf(release, `${name}.tar.gz`))
  execFileSync('tar', ['-xzf', '-'], { cwd: folder, input })
}
