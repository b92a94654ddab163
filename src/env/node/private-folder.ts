import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** A new folder that only this user can open. */
export interface PrivateFolder {
  readonly path: string
  /** With its content. Idempotent, and also done when the process exits. */
  remove(): void
}

const open = new Set<() => void>()

function removeAll(): void {
  for (const remove of open) remove()
}

/** Throws the errors of the file system. */
export function privateFolder(prefix: string): PrivateFolder {
  const parent = tmpdir()
  mkdirSync(parent, { recursive: true })
  const path = mkdtempSync(join(parent, prefix))
  const remove = () => {
    if (!open.delete(remove)) return
    if (open.size === 0) process.off('exit', removeAll)
    rmSync(path, { recursive: true, force: true, maxRetries: 3 })
  }
  if (open.size === 0) process.on('exit', removeAll)
  open.add(remove)
  return { path, remove }
}
