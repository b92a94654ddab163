import { execSync } from 'node:child_process'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** Even the sources start their worker processes and threads from `dist/`, so it must be current. */
export function buildIfOutdated(root: string): void {
  const changedMs = (path: string) =>
    statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0
  const builtMs = changedMs('dist/package.json')
  const inputs = ['src', 'protocol', 'scripts'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true }).map((path) => `${folder}/${path}`),
  )
  const isNewer = (path: string) =>
    !/^protocol\/generated|\.md$/.test(path) && changedMs(path) > builtMs
  if (['package.json', ...inputs].some(isNewer)) {
    execSync('npm run build --silent', { cwd: root, stdio: 'inherit' })
  }
}
