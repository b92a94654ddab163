import net from 'node:net'
import { type Chunk, inMemory } from '#protocol'
import type { Socket, SocketAddresses, SocketReceiver } from '../../env.ts'
import { BULK_BYTES } from '../../scheduler.ts'
import type { ReceiveBuffer } from '../../socket.ts'
import { scheduler } from '../clock.ts'
import { maySendFiles, systemCalls } from '../system-calls.ts'
import { SendQueue } from './send-queue.ts'

/**
 * The parts of node:net's TCP handle used here. They are undocumented, and Bun and Deno lack some.
 * There, sockets are read with 'data' events, which is tested but slower.
 */
interface TcpHandle {
  useUserBuffer(buffer: Uint8Array): void
  /** Whether the handle is reading, as recorded by node:net. */
  reading: boolean
  /** Returns 0, or a negative error number of the system. */
  readStart(): number
  readStop(): number
  close(): void
  /** Bytes of the write in flight that the kernel has not accepted yet. */
  readonly writeQueueSize?: number
  readonly fd?: number
}

interface HandleHolder {
  _handle?: Partial<TcpHandle> | null
}

/** The `onread` option of node:net. */
interface OnRead {
  readonly buffer: () => Uint8Array
  /** Called after each read. Returns false to stop reading. */
  readonly callback: (length: number, buffer: Uint8Array) => boolean
}

export type SocketSource = { readonly addresses: SocketAddresses } & (
  | { readonly handle: TcpHandle }
  | { readonly socket: net.Socket; readonly reading: ReadingWay }
)

/** Reads into buffers of the receiver, or with 'data' events, which is tested but slower. */
export type ReadingWay = 'user buffer' | 'data'

/** Queue size from which `drained` is guaranteed (see env.ts). */
const DRAIN_PROMISED_BYTES = 64 * 1024
/** The longest read beside live traffic. The kernel may have tens of megabytes ready. */
const READ_STEP_BYTES = 2 * BULK_BYTES

/**
 * Takes the TCP handle out of a socket that has not read yet, and destroys the socket. To the
 * server that accepted it, the connection is closed. Returns undefined if this runtime lacks the
 * necessary parts.
 */
export function detachHandle(socket: net.Socket): TcpHandle | undefined {
  const holder = socket as unknown as HandleHolder
  const handle = holder._handle
  if (!handle || !canUseUserBuffer(handle)) return undefined
  holder._handle = null
  socket.destroy()
  return handle
}

function canUseUserBuffer(handle: Partial<TcpHandle>): handle is TcpHandle {
  return [handle.useUserBuffer, handle.readStart, handle.readStop, handle.close].every(
    (method) => typeof method === 'function',
  )
}

/**
 * Makes a socket of node:tls read into buffers of the receiver. node:tls offers the `onread` option
 * for clients only. Returns the handle for starting and stopping reads, or undefined if this
 * runtime lacks the necessary parts.
 */
function readInto(socket: net.Socket, onread: OnRead): TcpHandle | undefined {
  const handle = (socket as unknown as HandleHolder)._handle
  const own = Object.getOwnPropertySymbols(socket)
  const [buffer, next, callback] = ['kBuffer', 'kBufferGen', 'kBufferCb'].map((name) =>
    own.find(({ description }) => description === name),
  )
  if (!buffer || !next || !callback || !handle || !canUseUserBuffer(handle)) return undefined
  const first = onread.buffer()
  Object.assign(socket, { [buffer]: first, [next]: onread.buffer, [callback]: onread.callback })
  handle.useUserBuffer(first)
  return handle
}

/** Receives data that TLS had already decrypted when the socket was paused. */
const overflow = Buffer.allocUnsafeSlow(16 * 1024)

/**
 * A TCP connection. Reads into buffers of the receiver, and writes each list of chunks with one
 * writev.
 */
export class NodeSocket implements Socket {
  readonly addresses: SocketAddresses
  readonly peerCertificate: Buffer | undefined
  readTurn: Promise<void> | undefined = undefined
  readonly #source: SocketSource
  #socket: net.Socket | undefined
  /** The handle of a socket that reads into buffers of the receiver. */
  #handle: TcpHandle | undefined
  #receiver: SocketReceiver | undefined
  #paused = false
  /**
   * True during `received`, when `pause` only has to set its flag: the result of the callback stops
   * the read.
   */
  #receiving = false
  #writtenBytes = 0
  /** The queue that sends parts of files. It is created when the first part is to be sent. */
  #files: SendQueue | undefined
  #endsWhenSent = false
  #error: Error | undefined
  #destroyed = false

  constructor(source: SocketSource, peerCertificate?: Buffer) {
    this.peerCertificate = peerCertificate
    this.addresses = source.addresses
    this.#source = source
    // An 'error' event without a listener would end the process, and before `start` there is no
    // other.
    if ('socket' in source) source.socket.on('error', (error) => this.#failed(error))
  }

  start(receiver: SocketReceiver): void {
    if (this.#destroyed) throw new Error('the socket was destroyed before it was started')
    this.#receiver = receiver
    const source = this.#source
    const socket = 'handle' in source ? this.#overHandle(source.handle) : source.socket
    this.#socket = socket
    socket.on('drain', () => {
      if (this.#files?.isEmpty !== false) receiver.drained()
    })
    socket.on('close', () => {
      this.#destroyed = true
      this.#files?.clear()
      receiver.closed(this.#error)
    })
    if (receiver.peerEnded !== undefined) {
      socket.allowHalfOpen = true
      socket.on('end', () => receiver.peerEnded?.())
    } else if ('handle' in source) socket.on('end', () => this.end())
    if ('handle' in source) socket.on('error', (error) => this.#failed(error))
    else this.#readFrom(socket, source.reading)
    if (!this.#paused) this.#setReading(true)
  }

  pause(): void {
    if (this.#paused) return
    this.#paused = true
    if (!this.#receiving) this.#setReading(false)
  }

  resume(): void {
    if (!this.#paused) return
    this.#paused = false
    if (this.#receiving) return
    if ('handle' in this.#source || this.#handle === undefined) {
      this.#setReading(true)
      return
    }
    // Reading resumes in the next tick, since the caller may still be using the read buffer.
    const { socket } = this.#source
    process.nextTick(() => {
      this.#dealOut(socket)
      if (!this.#paused) this.#setReading(true)
    })
  }

  get #descriptor(): number | undefined {
    return this.#socket?.destroyed === false ? this.#handle?.fd : undefined
  }

  acknowledge(): void {
    const descriptor = this.#descriptor
    if (descriptor !== undefined) systemCalls()?.acknowledge(descriptor)
  }

  limitUnsent(bytes: number): void {
    const descriptor = this.#descriptor
    if (descriptor !== undefined) systemCalls()?.limitUnsent(descriptor, bytes)
  }

  receiveBuffer(): ReceiveBuffer | undefined {
    const descriptor = this.#descriptor
    return descriptor === undefined ? undefined : systemCalls()?.receiveBuffer(descriptor)
  }

  setReceiveBuffer(bytes: number): void {
    const descriptor = this.#descriptor
    if (descriptor !== undefined) systemCalls()?.setReceiveBuffer(descriptor, bytes)
  }

  get sendsFiles(): boolean {
    return 'handle' in this.#source && this.#source.handle.fd !== undefined && maySendFiles()
  }

  write(chunks: readonly Chunk[], taken?: () => void): void {
    const socket = this.#socket
    if (socket === undefined || socket.destroyed || socket.writableEnded) return
    if (this.#endsWhenSent) return
    if ('socket' in this.#source) {
      this.#writeSlices(socket, slicesOf(chunks.map(inMemory)), taken)
    } else if (this.#files?.isEmpty !== false && areInMemory(chunks)) {
      this.#writeBuffers(socket, chunks, taken)
    } else this.#sendFiles(socket, this.#source.handle, chunks, taken)
  }

  #sendFiles(
    socket: net.Socket,
    handle: TcpHandle,
    chunks: readonly Chunk[],
    taken?: () => void,
  ): void {
    this.#files ??= this.#queueFor(socket, handle)
    if (this.#files === undefined) this.#writeBuffers(socket, chunks.map(inMemory), taken)
    else this.#files.push(chunks, taken)
  }

  #writeBuffers(socket: net.Socket, chunks: readonly Buffer[], taken?: () => void): void {
    if (chunks.length === 1) {
      const chunk = chunks[0]!
      this.#writtenBytes += chunk.length
      socket.write(chunk, unlessFailed(taken))
      return
    }
    socket.cork()
    const last = chunks.length - 1
    for (let index = 0; index <= last; index++) {
      const chunk = chunks[index]!
      this.#writtenBytes += chunk.length
      socket.write(chunk, index === last ? unlessFailed(taken) : undefined)
    }
    socket.uncork()
  }

  #writeSlices(socket: net.Socket, slices: readonly Buffer[], taken?: () => void): void {
    const last = slices.length - 1
    for (const [index, slice] of slices.entries()) {
      this.#writtenBytes += slice.length
      socket.write(slice, index === last ? unlessFailed(taken) : undefined)
    }
  }

  #queueFor(socket: net.Socket, handle: TcpHandle): SendQueue | undefined {
    const calls = systemCalls()
    if (calls === undefined) return undefined
    const target = {
      get isOpen() {
        return !socket.destroyed
      },
      get descriptor() {
        return handle.fd ?? -1
      },
      get unsentBytes() {
        return socket.writableLength
      },
      write: (chunks: readonly Buffer[], taken: () => void) =>
        this.#writeBuffers(socket, chunks, taken),
      emptied: () => {
        if (this.#endsWhenSent) socket.destroySoon()
        else this.#receiver?.drained()
      },
      failed: (error: Error) => socket.destroy(error),
    }
    return new SendQueue(target, calls)
  }

  get queuedBytes(): number {
    return (this.#socket?.writableLength ?? 0) + (this.#files?.queuedBytes ?? 0)
  }

  get queuedFileBytes(): number {
    return this.#files?.fileBytes ?? 0
  }

  get writeProgress(): number {
    const socket = this.#socket
    if (socket === undefined) return 0
    // node:net lowers writableLength only when a write is complete, and one write may have 50 MiB.
    const handle = (socket as unknown as HandleHolder)._handle
    return this.#writtenBytes - socket.writableLength - (handle?.writeQueueSize ?? 0)
  }

  end(): void {
    if (this.#socket === undefined) this.destroy()
    else if (this.#files?.isEmpty === false) this.#endsWhenSent = true
    else this.#socket.destroySoon()
  }

  destroy(): void {
    this.#destroyed = true
    if (this.#socket !== undefined) this.#socket.destroy()
    else if ('handle' in this.#source) this.#source.handle.close()
    else this.#source.socket.destroy()
  }

  /**
   * Starts or stops the handle directly: `resume` of node:net reads one tick later, even if `pause`
   * was called in between.
   */
  #setReading(reading: boolean): void {
    const socket = this.#socket
    if (socket === undefined || socket.destroyed || socket.readableEnded) return
    const handle = this.#handle
    if (handle === undefined) {
      if (reading) socket.resume()
      else socket.pause()
      return
    }
    if (handle.reading === reading) return
    handle.reading = reading
    const status = reading ? handle.readStart() : handle.readStop()
    if (status !== 0) socket.destroy(new Error(`reading cannot start or stop: ${status}`))
  }

  /** Starts reading from an existing socket, beginning with the bytes it has already buffered. */
  #readFrom(socket: net.Socket, reading: ReadingWay): void {
    this.#dealOut(socket)
    if (reading === 'user buffer') {
      this.#handle = readInto(socket, {
        buffer: () => (this.#paused ? overflow : this.#receiver!.readTarget()),
        callback: (length, buffer) => {
          // TLS delivers during a pause too, which may have begun after the buffer was chosen.
          if (buffer === overflow || this.#paused) {
            // The stream buffers these bytes, and does not end before they have been read.
            socket.push(Buffer.from(buffer.subarray(0, length)))
            this.#dealOut(socket)
          } else {
            this.#received(length)
          }
          return !this.#paused
        },
      })
    }
    if (this.#handle === undefined) {
      socket.on('data', (chunk: Buffer) => this.#chunkArrived(socket, chunk))
    } else if (this.#paused) this.#setReading(false)
  }

  /**
   * Delivers what the stream has buffered. Not to be combined with a 'data' listener, which would
   * receive the same bytes.
   */
  #dealOut(socket: net.Socket): void {
    while (!this.#paused) {
      const chunk: Buffer | null = socket.read()
      if (chunk === null) return
      this.#chunkArrived(socket, chunk)
    }
  }

  #received(length: number): void {
    this.#receiving = true
    this.#receiver!.received(length)
    this.#receiving = false
  }

  #overHandle(handle: TcpHandle): net.Socket {
    this.#handle = handle
    const options: Record<string, unknown> = {
      handle,
      // The socket must not read before our `start` is called.
      manualStart: true,
      // node:net would end the stream before the parts of files that are queued have been sent.
      allowHalfOpen: true,
      writableHighWaterMark: DRAIN_PROMISED_BYTES,
      onread: {
        buffer: () => {
          const target = this.#receiver!.readTarget()
          const isLong = target.length > READ_STEP_BYTES && scheduler.hasLiveTraffic
          return isLong ? target.subarray(0, READ_STEP_BYTES) : target
        },
        callback: (length: number) => {
          this.#received(length)
          const turn = length > BULK_BYTES ? scheduler.turn(length) : undefined
          this.readTurn = turn?.then(() => {
            this.readTurn = undefined
            this.#setReading(!this.#paused)
          })
          return !this.#paused && turn === undefined
        },
      },
    }
    return new net.Socket(options)
  }

  /** Copies the chunk into the buffers of the receiver, as if it had been read into them. */
  #chunkArrived(socket: net.Socket, chunk: Buffer): void {
    const receiver = this.#receiver!
    let position = 0
    while (position < chunk.length && !this.#paused && !this.#destroyed) {
      const copied = chunk.copy(receiver.readTarget(), 0, position)
      position += copied
      this.#received(copied)
    }
    if (!this.#paused) return
    this.#setReading(false)
    if (position < chunk.length) socket.unshift(chunk.subarray(position))
  }

  #failed(error: Error): void {
    this.#error ??= error
  }
}

function areInMemory(chunks: readonly Chunk[]): chunks is readonly Buffer[] {
  return chunks.every(Buffer.isBuffer)
}

/** Size of the pieces in which data is passed to TLS. */
const SLICE_BYTES = 128 * 1024

/**
 * Regroups the bytes into pieces of up to `SLICE_BYTES`: joins small chunks and splits large ones.
 */
function slicesOf(chunks: readonly Buffer[]): Buffer[] {
  const slices: Buffer[] = []
  let parts: Buffer[] = []
  let room = SLICE_BYTES
  for (const chunk of chunks) {
    // A large chunk is joined with nothing, since such copies cause garbage collections.
    const isLarge = chunk.length >= SLICE_BYTES / 2
    if (parts.length > 0 && (isLarge || chunk.length > room)) {
      slices.push(joined(parts))
      parts = []
      room = SLICE_BYTES
    }
    if (isLarge) {
      for (let at = 0; at < chunk.length; at += SLICE_BYTES)
        slices.push(chunk.subarray(at, at + SLICE_BYTES))
    } else {
      parts.push(chunk)
      room -= chunk.length
    }
  }
  if (parts.length > 0 || slices.length === 0) slices.push(joined(parts))
  return slices
}

const joined = (parts: readonly Buffer[]) => (parts.length === 1 ? parts[0]! : Buffer.concat(parts))

function unlessFailed(taken: (() => void) | undefined) {
  if (taken === undefined) return undefined
  return (error: Error | null | undefined) => {
    if (!error) taken()
  }
}
