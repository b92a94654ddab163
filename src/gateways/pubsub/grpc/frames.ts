import { type HttpRequest, NetworkError } from '../../../env/env.ts'
import type { Gunzip } from '../../../http/gunzip.ts'
import { HttpError } from '../../../http/http-error.ts'
import { encodeFields } from '../messages/encode.ts'
import { type Fields, type MessageName, typeOf } from '../messages/types.ts'
import { invalid, StatusError } from '../status.ts'
import type { RequestMemory } from './request-memory.ts'

/** Each gRPC message begins with a flag for compression and its length. */
const PREFIX_BYTES = 5
/** This exceeds the 10 MB limit of Publish, so that Publish can refuse with its own message. */
export const MAX_MESSAGE_BYTES = 11 * 1024 * 1024
/** Messages up to this size reserve no memory, so acknowledgements never wait for large ones. */
const SMALL_BYTES = 16 * 1024
const NOTHING: Buffer = Buffer.alloc(0)

export function frameOf(name: MessageName, message: Fields): Buffer {
  const frame = encodeFields(typeOf(name), message, PREFIX_BYTES)
  frame[0] = 0
  frame.writeUInt32BE(frame.length - PREFIX_BYTES, 1)
  return frame
}

export interface FrameResources {
  readonly memory: RequestMemory
  readonly gunzip: Gunzip
}

/** Reads the messages of one gRPC call. The latest one holds its memory until `release`. */
export class FrameReader {
  readonly #request: HttpRequest
  readonly #chunks: AsyncIterator<Buffer>
  readonly #resources: FrameResources
  readonly #client: string
  #unread = NOTHING
  #heldBytes = 0

  constructor(request: HttpRequest, resources: FrameResources, client: string) {
    this.#request = request
    this.#chunks = request.body[Symbol.asyncIterator]()
    this.#resources = resources
    this.#client = client
  }

  /** Resolves to the next message, or to undefined at the end. Rejects with `StatusError`. */
  async next(): Promise<Buffer | undefined> {
    this.release()
    if (this.#unread.length === 0 && !(await this.#readChunk())) return undefined
    const prefix = this.#take(PREFIX_BYTES) ?? (await this.#gather(PREFIX_BYTES))
    const length = prefix.readUInt32BE(1)
    if (prefix.readUInt8(0) > 1) throw internal('A message has an invalid flag for compression.')
    if (length > MAX_MESSAGE_BYTES) throw tooLarge()
    if (length > SMALL_BYTES) {
      await this.#resources.memory.takeInTurn(this.#client, length, this.#request)
      this.#heldBytes = length
    }
    const message = this.#take(length) ?? (await this.#gather(length))
    return prefix[0] === 0 ? message : this.#unpack(message)
  }

  /** Rejects with `StatusError` if the call has more data. */
  async expectEnd(): Promise<void> {
    if (this.#unread.length > 0 || (await this.#readChunk())) {
      throw new StatusError('UNIMPLEMENTED', 'This method takes one request, not several.')
    }
  }

  release(): void {
    if (this.#heldBytes > 0) this.#resources.memory.release(this.#client, this.#heldBytes)
    this.#heldBytes = 0
  }

  async #readChunk(): Promise<boolean> {
    try {
      const { done, value } = await this.#chunks.next()
      this.#unread = done ? NOTHING : value
      return done !== true
    } catch (error) {
      throw error instanceof NetworkError ? new StatusError('CANCELLED', error.message) : error
    }
  }

  #take(length: number): Buffer | undefined {
    const unread = this.#unread
    if (unread.length < length) return undefined
    this.#unread = unread.length === length ? NOTHING : unread.subarray(length)
    return unread.subarray(0, length)
  }

  async #gather(length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(length)
    let filled = 0
    for (;;) {
      const part = this.#take(Math.min(length - filled, this.#unread.length)) ?? NOTHING
      filled += part.copy(bytes, filled)
      if (filled === length) return bytes
      if (!(await this.#readChunk())) throw internal('The request ends within a message.')
    }
  }

  async #unpack(packed: Buffer): Promise<Buffer> {
    const encoding = this.#request.header('grpc-encoding') ?? 'identity'
    if (encoding === 'identity') throw internal('A message is compressed, without grpc-encoding.')
    if (encoding !== 'gzip') {
      throw new StatusError(
        'UNIMPLEMENTED',
        `The encoding ${encoding} is not supported, only gzip.`,
      )
    }
    const message = await this.#resources.gunzip.unpack(packed, this.#client).catch((error) => {
      if (!(error instanceof HttpError)) throw error
      throw error.status === 413 ? tooLarge() : internal('A message is not valid gzip.')
    })
    if (message.length > SMALL_BYTES) {
      this.#resources.memory.take(this.#client, message.length)
      this.#heldBytes += message.length
    }
    return message
  }
}

/** The code is INVALID_ARGUMENT, as Google's is. Clients would retry RESOURCE_EXHAUSTED. */
function tooLarge(): StatusError {
  return invalid(`Request payload size exceeds the limit: ${MAX_MESSAGE_BYTES} bytes.`)
}

/** Returns the error that gRPC prescribes for a breach of its protocol. */
function internal(message: string): StatusError {
  return new StatusError('INTERNAL', message)
}
