import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'
import { buildIfOutdated } from '../scripts/entries/prepare.js'

declare module 'vitest' {
  interface ProvidedContext {
    /** A folder for what is expensive to make and needed by several test files. */
    sharedFolder: string
  }
}

export default function setup(project: TestProject): () => void {
  // Even the sources start their worker processes and threads from `dist/`.
  buildIfOutdated(project.config.root)
  const folder = mkdtempSync(join(tmpdir(), 'ottla-tests-'))
  project.provide('sharedFolder', folder)
  project.onTestsRerun(() => rmSync(folder, { recursive: true, force: true }))
  return () => rmSync(folder, { recursive: true, force: true })
}
