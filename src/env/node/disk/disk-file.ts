import fs from 'node:fs'
import { DiskError, type DiskFile } from '../../env.ts'
import { descriptorLimit } from '../process/descriptor-limit.ts'
import { systemCalls } from '../system-calls.ts'
import { DirectWriter } from './direct-writer.ts'
import type { CallKind, DeviceCalls } from './disk-calls.ts'

/** Maximum number of buffers in one writev call (IOV_MAX). */
const MAX_PIECES = 1024
/** The share of the process's descriptors that sockets may keep open for sending. */
const SENT_SHARE = 1 / 8

/** The files of which sockets are sending parts. Their logs may have closed them. */
const beingSent = new Set<NodeDiskFile>()

/** Part of a file that a socket is sending. */
export interface SentPart {
  readonly position: number
  readonly length: number
  /** True once the file was truncated below the end of the part. Other bytes may be there now. */
  isLost: boolean
}

export class NodeDiskFile implements DiskFile {
  readonly path: string
  readonly #descriptor: number
  readonly #calls: DeviceCalls
  #open = true
  /** The bytes that were written since the last sync began. */
  #unsyncedBytes = 0
  #direct: DirectWriter | false | undefined
  /** The parts that sockets are sending. The descriptor stays open until they have been sent. */
  readonly #sentParts = new Set<SentPart>()

  constructor(path: string, descriptor: number, calls: DeviceCalls) {
    this.path = path
    this.#descriptor = descriptor
    this.#calls = calls
  }

  /** The file descriptor. It is valid until the file is closed and all parts are released. */
  get descriptor(): number {
    return this.#descriptor
  }

  /** False if sockets keep too many other files open. A response may have parts of thousands. */
  get mayRetain(): boolean {
    return beingSent.has(this) || beingSent.size < descriptorLimit() * SENT_SHARE
  }

  /** Keeps the descriptor open until the part is released. Throws if the file is closed. */
  retain(part: SentPart): void {
    if (!this.#open) throw new DiskError('EBADF', this.path, 'send')
    this.#sentParts.add(part)
    beingSent.add(this)
  }

  release(part: SentPart): void {
    this.#sentParts.delete(part)
    if (this.#sentParts.size > 0) return
    beingSent.delete(this)
    if (this.#open) return
    // If the file was deleted, closing frees its space, which takes 50 ms per GiB.
    fs.close(this.#descriptor, () => undefined)
  }

  sizeBytes(): number {
    try {
      return fs.fstatSync(this.#descriptor).size
    } catch (error) {
      throw diskError(error, this.path, 'stat')
    }
  }

  /** Runs a call when a thread is free, unless the descriptor was closed in the meantime. */
  async #call<Result>(
    kind: CallKind,
    call: () => Promise<Result>,
    deviceBytes = 0,
  ): Promise<Result> {
    const unlessClosed = () =>
      this.#open || this.#sentParts.size > 0
        ? call()
        : Promise.reject(new DiskError('EBADF', this.path, kind))
    return this.#calls.run(kind, unlessClosed, deviceBytes)
  }

  readSync(target: Buffer, position: number): number {
    let filled = 0
    try {
      while (filled < target.length) {
        const count = fs.readSync(
          this.#descriptor,
          target,
          filled,
          target.length - filled,
          position + filled,
        )
        if (count === 0) break
        filled += count
      }
    } catch (error) {
      throw diskError(error, this.path, 'read')
    }
    return filled
  }

  read(target: Buffer, position: number): Promise<number> {
    return this.#call('read', () => this.#read(target, position), target.length)
  }

  #read(target: Buffer, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      let filled = 0
      const next = () => {
        const rest = target.length - filled
        fs.read(this.#descriptor, target, filled, rest, position + filled, (error, count) => {
          if (error !== null) return reject(diskError(error, this.path, 'read'))
          filled += count
          if (count === 0 || filled === target.length) return resolve(filled)
          next()
        })
      }
      if (target.length === 0) resolve(0)
      else next()
    })
  }

  canSend(position: number, length: number): boolean {
    return systemCalls()?.isCached(this.#descriptor, position, length) ?? false
  }

  isCold(position: number, length: number): boolean {
    return systemCalls()?.isCached(this.#descriptor, position, length) === false
  }

  writeSync(chunk: Buffer, position: number): void {
    let written = 0
    try {
      while (written < chunk.length) {
        const count = fs.writeSync(
          this.#descriptor,
          chunk,
          written,
          chunk.length - written,
          position + written,
        )
        // Without progress or an error, the loop would never end.
        if (count === 0) throw new DiskError('EIO', this.path, 'write')
        written += count
        this.#unsyncedBytes += count
      }
    } catch (error) {
      throw diskError(error, this.path, 'write')
    }
  }

  write(chunks: readonly Buffer[], position: number): Promise<void> {
    const rest = chunks.filter((chunk) => chunk.length > 0)
    const sizeBytes = rest.reduce((sum, { length }) => sum + length, 0)
    return this.#call('write', () => this.#write(rest, position), sizeBytes)
  }

  #write(rest: Buffer[], position: number): Promise<void> {
    return new Promise((resolve, reject) => {
      let at = position
      const done = (error: NodeJS.ErrnoException | null, count: number) => {
        if (error !== null) return reject(diskError(error, this.path, 'write'))
        if (count === 0) return reject(new DiskError('EIO', this.path, 'write'))
        at += count
        this.#unsyncedBytes += count
        dropWritten(rest, count)
        next()
      }
      const next = () => {
        const [first] = rest
        if (first === undefined) return resolve()
        if (rest.length === 1) fs.write(this.#descriptor, first, 0, first.length, at, done)
        else fs.writev(this.#descriptor, rest.slice(0, MAX_PIECES), at, done)
      }
      next()
    })
  }

  sync(): Promise<void> {
    return this.#call('sync', () => this.#sync(), this.#unsyncedBytes)
  }

  #sync(): Promise<void> {
    this.#unsyncedBytes = 0
    return new Promise((resolve, reject) => {
      fs.fdatasync(this.#descriptor, (error) => {
        this.#calls.noteSynced()
        if (error === null) resolve()
        else reject(diskError(error, this.path, 'fdatasync'))
      })
    })
  }

  async overwrite(pages: Buffer, position: number): Promise<boolean> {
    this.#direct ??= DirectWriter.of(this.#descriptor) ?? false
    const direct = this.#direct
    try {
      const isDurable = direct && (await this.#call('write', () => direct.write(pages, position)))
      if (isDurable) this.#calls.noteSynced()
      return isDurable
    } catch (error) {
      throw diskError(error, this.path, 'write')
    }
  }

  truncate(sizeBytes: number): void {
    // The file may have been closed and opened again since a socket began to send it.
    for (const file of beingSent) {
      for (const part of file.path === this.path ? file.#sentParts : []) {
        if (part.position + part.length > sizeBytes) part.isLost = true
      }
    }
    try {
      fs.ftruncateSync(this.#descriptor, sizeBytes)
    } catch (error) {
      throw diskError(error, this.path, 'truncate')
    }
  }

  close(): void {
    if (!this.#open) return
    this.#open = false
    try {
      if (this.#direct) this.#direct.close()
      if (this.#sentParts.size === 0) fs.closeSync(this.#descriptor)
    } catch (error) {
      throw diskError(error, this.path, 'close')
    }
  }
}

/**
 * Removes the written bytes. The kernel may write less than requested, so the rest can start inside
 * a chunk.
 */
function dropWritten(chunks: Buffer[], count: number): void {
  let whole = 0
  let left = count
  for (const chunk of chunks) {
    if (left < chunk.length) break
    left -= chunk.length
    whole++
  }
  chunks.splice(0, whole)
  const [first] = chunks
  if (first !== undefined && left > 0) chunks[0] = first.subarray(left)
}

export function isSystemError(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code
}

export function diskError(error: unknown, path: string, operation: string): DiskError {
  if (error instanceof DiskError) return error
  const code = error instanceof Error && 'code' in error ? String(error.code) : 'UNKNOWN'
  return new DiskError(code, path, operation, { cause: error })
}
