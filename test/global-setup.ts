import { execSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'

declare module 'vitest' {
  interface ProvidedContext {
    /** A folder for what is expensive to make and needed by several test files. */
    sharedFolder: string
  }
}

/** Even the sources start their worker processes and threads from `dist/`, so it must be current. */
function buildIfOutdated(root: string): void {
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

export default function setup(project: TestProject): () => void {
  buildIfOutdated(project.config.root)
  const folder = mkdtempSync(join(tmpdir(), 'ottla-tests-'))
  project.provide('sharedFolder', folder)
  project.onTestsRerun(() => rmSync(folder, { recursive: true, force: true }))
  return () => rmSync(folder, { recursive: true, force: true })
}
