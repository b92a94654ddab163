import fs from 'node:fs'
import { promisify } from 'node:util'

// These sync an open file by its descriptor. Under Yarn's Plug'n'Play, `fs.promises.open` returns
// handles whose own `sync` and `datasync` throw.

export function fsync({ fd }: fs.promises.FileHandle): Promise<void> {
  return promisify(fs.fsync)(fd)
}

export function fdatasync({ fd }: fs.promises.FileHandle): Promise<void> {
  return promisify(fs.fdatasync)(fd)
}
