import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'

/** Writes files to a folder that is removed after the test. Returns the path of a name in it. */
export function folderWith(files: Record<string, string | Buffer>): (name: string) => string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-init-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
  return (name) => join(folder, name)
}

/** Returns the numbers below `count` as lines of 1,000 bytes. */
export function longLines(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${at}`.padEnd(1_000, '.'))
}
