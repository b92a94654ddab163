import { type Chunk, type FilePart, inMemory } from '#protocol'
import { DiskError } from '../../env.ts'
import { BULK_BYTES } from '../../scheduler.ts'
import { scheduler } from '../clock.ts'
import { NodeDiskFile, type SentPart } from '../disk/disk-file.ts'
import type { SystemCalls } from '../system-calls.ts'

/** The most bytes that are sent from a file with one system call. */
const CALL_BYTES = 1024 * 1024
/** Size of the piece that is read into memory when the kernel takes no more from the file. */
const PIECE_BYTES = 4 * 1024

interface Part extends SentPart {
  readonly file: NodeDiskFile
  readonly reload: FilePart['reload']
  position: number
  length: number
  /** True if the next bytes were just read into the page cache. */
  isReadAhead: boolean
}

type Taken = () => void

export interface SendTarget {
  /** False as soon as the socket is closed: its descriptor may then belong to another one. */
  readonly isOpen: boolean
  readonly descriptor: number
  /** Bytes passed to the stream that the kernel has not accepted yet. */
  readonly unsentBytes: number
  /** Passes buffers to the stream. `taken` is called when the kernel has accepted all of them. */
  write(chunks: readonly Buffer[], taken: Taken): void
  /** Called when everything has been sent, unless that was possible at once. */
  emptied(): void
  failed(error: Error): void
}

/**
 * Sends buffers and parts of files over one socket, in order. Parts of files go out with sendfile,
 * which bypasses Node's stream, so they are sent only while that stream is empty. When the kernel
 * accepts no more, the next few bytes go through the stream, which reports when there is space.
 */
export class SendQueue {
  readonly #target: SendTarget
  readonly #calls: SystemCalls
  #queue: (Buffer | Part | Taken)[] = []
  #queuedBytes = 0
  #fileBytes = 0
  /** True if the rest has to wait for its turn, or for the disk. */
  #paused = false
  /** The bytes that may be sent before the scheduler is asked again. */
  #grantedBytes = 0
  /** True if some bytes could not be sent at once, so that `emptied` must be called later. */
  #waited = false

  constructor(target: SendTarget, calls: SystemCalls) {
    this.#target = target
    this.#calls = calls
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0
  }

  /** Bytes that were passed neither to the stream nor to the kernel. */
  get queuedBytes(): number {
    return this.#queuedBytes
  }

  /** The part of `queuedBytes` that is in files. */
  get fileBytes(): number {
    return this.#fileBytes
  }

  push(chunks: readonly Chunk[], taken: Taken | undefined): void {
    try {
      for (const chunk of chunks) {
        const item = queueable(chunk)
        this.#queue.push(item)
        this.#queuedBytes += item.length
        if (isPart(item)) this.#fileBytes += item.length
      }
    } catch (error) {
      this.#fail(error)
      return
    }
    if (taken !== undefined) this.#queue.push(taken)
    this.#send()
  }

  /** Drops everything, since the socket has closed. */
  clear(): void {
    for (const item of this.#queue) if (isPart(item)) item.file.release(item)
    this.#queue = []
    this.#queuedBytes = 0
    this.#fileBytes = 0
    this.#waited = false
  }

  readonly #send = (): void => {
    if (this.#paused) return
    try {
      while (!this.#paused && this.#canSendNext() && this.#hasTurn()) {
        this.#grantedBytes -= this.#sendNext()
      }
    } catch (error) {
      this.#fail(error)
      return
    }
    if (this.#queue.length > 0 || this.#target.unsentBytes > 0) this.#waited = true
    else if (this.#waited) {
      this.#waited = false
      this.#target.emptied()
    }
  }

  #canSendNext(): boolean {
    return this.#queue.length > 0 && this.#target.isOpen && this.#target.unsentBytes === 0
  }

  /** Asks for a turn if much is queued. Returns false if sending resumes later. */
  #hasTurn(): boolean {
    if (this.#grantedBytes > 0 || this.#queuedBytes <= BULK_BYTES) return true
    this.#grantedBytes = Math.min(this.#queuedBytes, CALL_BYTES)
    const turn = scheduler.turn(this.#grantedBytes)
    this.#paused = turn !== undefined
    void turn?.then(this.#resume)
    return !this.#paused
  }

  readonly #resume = (): void => {
    this.#paused = false
    this.#send()
  }

  #sendNext(): number {
    const [next, following] = this.#queue
    if (next === undefined) return 0
    if (isPart(next)) return this.#sendPart(next)
    if (Buffer.isBuffer(next)) {
      return following && isPart(following) ? this.#sendHeader(next) : this.#sendBuffers()
    }
    this.#queue.shift()
    next()
    return 0
  }

  /** Sends the bytes before a part of a file together with the first bytes of that part. */
  #sendHeader(header: Buffer): number {
    const sent = Math.max(0, this.#calls.sendBefore(this.#target.descriptor, header))
    this.#queuedBytes -= sent
    if (sent === header.length) {
      this.#queue.shift()
      return sent
    }
    this.#queue[0] = header.subarray(sent)
    return sent + this.#sendBuffers()
  }

  #sendBuffers(): number {
    const queue = this.#queue
    const end = queue.findIndex((item) => !Buffer.isBuffer(item))
    const buffers = queue.splice(0, end < 0 ? queue.length : end).filter(Buffer.isBuffer)
    const bytes = buffers.reduce((sum, { length }) => sum + length, 0)
    this.#queuedBytes -= bytes
    this.#target.write(buffers, this.#send)
    return bytes
  }

  #sendPart(part: Part): number {
    const { file, position, length } = part
    if (part.isLost) throw new DiskError('ESTALE', file.path, 'sending a truncated file')
    const most = Math.min(length, CALL_BYTES)
    if (!part.isReadAhead && !this.#calls.isCached(file.descriptor, position, most)) {
      this.#readAhead(part, most)
      return 0
    }
    const sent = this.#calls.sendFile(this.#target.descriptor, file.descriptor, position, most)
    if (sent > 0) {
      this.#advance(part, sent)
      return sent
    }
    const piece = Buffer.allocUnsafe(Math.min(PIECE_BYTES, length))
    if (file.readSync(piece, position) < piece.length) {
      throw new DiskError('ESTALE', file.path, 'sending a file that has become shorter')
    }
    this.#advance(part, piece.length)
    this.#target.write([piece], this.#send)
    return piece.length
  }

  /**
   * Reads the next bytes into the page cache, which may have dropped them while the client was
   * reading slowly. Sending them would block the event loop until the device has delivered them.
   */
  #readAhead(part: Part, bytes: number): void {
    this.#paused = true
    part.isReadAhead = true
    part.reload(part.file, part.position, bytes).then(this.#resume, (error) => this.#fail(error))
  }

  #advance(part: Part, bytes: number): void {
    part.isReadAhead = false
    this.#queuedBytes -= bytes
    this.#fileBytes -= bytes
    part.position += bytes
    part.length -= bytes
    if (part.length > 0) return
    this.#queue.shift()
    part.file.release(part)
  }

  /** Ends the connection, since the client would take any later bytes for the missing ones. */
  #fail(error: unknown): void {
    if (!(error instanceof Error)) throw error
    this.#target.failed(error)
  }
}

/** Prepares a chunk for the queue. A file stays open until its part has been sent. */
function queueable(chunk: Chunk): Buffer | Part {
  if (Buffer.isBuffer(chunk)) return chunk
  const { position, length, reload } = chunk
  const file = chunk.open()
  if (!(file instanceof NodeDiskFile && file.mayRetain)) return inMemory(chunk)
  const part = { file, position, length, reload, isLost: false, isReadAhead: false }
  file.retain(part)
  return part
}

function isPart(item: Buffer | Part | Taken): item is Part {
  return typeof item === 'object' && 'file' in item
}
