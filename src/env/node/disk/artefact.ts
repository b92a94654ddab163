import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

/** Writes a text file into a folder, which is created if necessary. */
export function writeArtefact(folder: string, name: string, text: string): void {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, name), text)
}

/** Creates a folder that stays, within the folder OTTLA_RECORDINGS or else the temporary one. */
export function newArtefactFolder(prefix: string): string {
  const parent = resolve(process.env['OTTLA_RECORDINGS'] || tmpdir())
  mkdirSync(parent, { recursive: true })
  return mkdtempSync(join(parent, prefix))
}
