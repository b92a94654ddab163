import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestProject } from 'vitest/node'

declare module 'vitest' {
  interface ProvidedContext {
    /** A folder for what is expensive to make and needed by several test files. */
    sharedFolder: string
  }
}

export default function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-tests-'))
  project.provide('sharedFolder', folder)
  // In watch mode, the next run may have another build.
  project.onTestsRerun(() => rmSync(folder, { recursive: true, force: true }))
  return () => rmSync(folder, { recursive: true, force: true })
}
