import net from 'node:net'
import {
  ApiKey,
  type ApiName,
  type ClientCodec,
  clientCodecs,
  type RequestDrafts,
  type Responses,
  type Writer,
} from '#protocol'
import { ownBytes } from '../src/base/own-bytes.ts'
import { framedRequest } from '../src/wire/request-frame.ts'

/** Returns a frame with a request of any API, or with a body that `request` writes. */
export function requestFrame<Name extends ApiName>(
  name: Name,
  version: number,
  correlationId: number,
  request: RequestDrafts[Name] | ((writer: Writer) => void),
  clientId: string | null = 'test',
): Buffer {
  const { writeRequest, flexibleSince }: ClientCodec<Name> = clientCodecs[name]
  const header = {
    requestApiKey: ApiKey[name],
    requestApiVersion: version,
    correlationId,
    clientId,
  }
  const chunks = framedRequest(header, version >= flexibleSince, (writer) => {
    if (typeof request === 'function') request(writer)
    else writeRequest(writer, request, version)
  })
  return Buffer.concat(chunks)
}

/** Returns the response in a frame that a `RawClient` has received. */
export function responseIn<Name extends ApiName>(
  name: Name,
  version: number,
  frame: Buffer,
): Responses[Name] {
  const { readResponse, flexibleSince }: ClientCodec<Name> = clientCodecs[name]
  // Clients read the header of ApiVersions before they know which versions the broker has.
  const isFlexible = version >= flexibleSince && name !== 'ApiVersions'
  return readResponse(frame, isFlexible ? 5 : 4, frame.length, version)
}

/** A client that sends arbitrary bytes and splits the responses into frames. */
export class RawClient {
  readonly socket: net.Socket
  readonly frames: Buffer[] = []
  closed = false
  #rest: Buffer[] = []
  #restBytes = 0
  #waiting: { condition: () => boolean; resolve: () => void }[] = []

  static connect(port: number, host = '127.0.0.1'): Promise<RawClient> {
    return new Promise((resolve, reject) => {
      const socket = net.connect({ port, host, noDelay: true })
      socket.once('error', reject)
      socket.once('connect', () => {
        socket.off('error', reject)
        resolve(new RawClient(socket))
      })
    })
  }

  constructor(socket: net.Socket) {
    this.socket = socket
    // The server may close a connection with a reset.
    socket.on('error', () => {})
    socket.on('data', (chunk: Buffer) => this.#arrived(chunk))
    socket.on('close', () => {
      this.closed = true
      this.#check()
    })
  }

  send(bytes: Buffer): void {
    this.socket.write(bytes)
  }

  /** Resolves when the kernel has accepted the bytes. */
  sendThrough(bytes: Buffer): Promise<void> {
    return new Promise((resolve) => {
      this.socket.write(bytes, () => resolve())
    })
  }

  get correlationIds(): number[] {
    return this.frames.map((frame) => frame.readInt32BE(0))
  }

  responses(count: number): Promise<void> {
    return this.until(() => this.frames.length >= count || this.closed)
  }

  closing(): Promise<void> {
    return this.until(() => this.closed)
  }

  until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ condition, resolve })
      this.#check()
    })
  }

  destroy(): void {
    this.socket.destroy()
  }

  #arrived(chunk: Buffer): void {
    this.#rest.push(chunk)
    this.#restBytes += chunk.length
    while (this.#restBytes >= 4) {
      if (this.#rest[0]!.length < 4) this.#rest = [Buffer.concat(this.#rest)]
      const frameBytes = 4 + this.#rest[0]!.readInt32BE(0)
      if (this.#restBytes < frameBytes) break
      const all = this.#rest.length === 1 ? this.#rest[0]! : Buffer.concat(this.#rest)
      // A short slice keeps 64 KiB alive, which would count as the broker's memory.
      this.frames.push(ownBytes(all.subarray(4, frameBytes)))
      this.#rest = [all.subarray(frameBytes)]
      this.#restBytes -= frameBytes
    }
    this.#check()
  }

  #check(): void {
    this.#waiting = this.#waiting.filter(({ condition, resolve }) => {
      if (!condition()) return true
      resolve()
      return false
    })
  }
}
