import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { extract } from './archives.ts'

/** Extracts the node of format 11, and damages the frame with its orders. */
export function extractDamaged(folder: string): void {
  extract('format-11', 'kept-wal', folder)
  const path = join(folder, 'node-0', 'ottla-0.wal')
  writeFileSync(path, readFileSync(path, 'latin1').replaceAll('order ', 'Order '), 'latin1')
}
