import { promisify } from 'node:util'
import { gunzip, gunzipSync } from 'node:zlib'
import { errorText } from '../base/error-text.ts'
import { HttpError } from './http-error.ts'

/** Up to this size, unpacking takes less time than handing it to another thread. */
const QUICK_BYTES = 128 * 1024

const gunzipInThread = promisify(gunzip)

/**
 * Unpacks bodies. Large ones take another thread, one at a time, since the disk needs the same
 * threads. Clients take turns at it.
 */
export class Gunzip {
  readonly #maxBytes: number
  /** These promises resolve when the last body of each client, and the last of all, is unpacked. */
  readonly #lastOf = new Map<string, Promise<void>>()
  #last = Promise.resolve()

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** Returns the unpacked size that gzip's last four bytes state, or 0 if that is not credible. */
  statedBytes(packed: Buffer): number {
    const bytes = packed.length < 4 ? 0 : packed.readUInt32LE(packed.length - 4)
    return bytes <= this.#maxBytes ? bytes : 0
  }

  /** Rejects with `HttpError` if the body is not valid gzip, or is too large when unpacked. */
  async unpack(packed: Buffer, client: string): Promise<Buffer> {
    try {
      return this.#ifQuick(packed) ?? (await this.#inTurn(packed, client))
    } catch (error) {
      throw error instanceof RangeError
        ? new HttpError(413, `a body has at most ${this.#maxBytes} bytes, also when unpacked`)
        : new HttpError(400, `the body is not valid gzip: ${errorText(error)}`)
    }
  }

  #ifQuick(packed: Buffer): Buffer | undefined {
    if (packed.length > QUICK_BYTES) return undefined
    try {
      return gunzipSync(packed, { maxOutputLength: Math.min(QUICK_BYTES, this.#maxBytes) })
    } catch (error) {
      if (error instanceof RangeError) return undefined
      throw error
    }
  }

  #inTurn(packed: Buffer, client: string): Promise<Buffer> {
    const unpacked = (this.#lastOf.get(client) ?? Promise.resolve()).then(() => {
      const next = this.#last.then(() =>
        gunzipInThread(packed, { maxOutputLength: this.#maxBytes }),
      )
      this.#last = settled(next)
      return next
    })
    const done: Promise<void> = settled(unpacked).then(() => {
      if (this.#lastOf.get(client) === done) this.#lastOf.delete(client)
    })
    this.#lastOf.set(client, done)
    return unpacked
  }
}

/** Waits for `work` and drops its result, so that the queue keeps no body in memory. */
async function settled(work: Promise<unknown>): Promise<void> {
  await Promise.allSettled([work])
}
