import type pg from 'pg'
import { errorText } from '../../../../base/error-text.ts'
import { ConnectError } from '../../errors.ts'
import type { Connection } from '../connection.ts'

/** With more bytes than this in the queue, the socket is paused, so the server waits. */
const MAX_QUEUED_BYTES = 256 * 1024

/**
 * Runs a command whose answer is a stream of CopyData messages, as those of COPY and of
 * START_REPLICATION are. `pg` calls its methods whose names begin with `handle`.
 */
export class CopyReader<Item> implements pg.Submittable {
  readonly #connection: Connection
  readonly #command: string
  readonly #decode: (bytes: Buffer) => Item | undefined
  #items: Item[] = []
  #queuedBytes = 0
  #hasEnded = false
  #failure: Error | undefined
  #wake: (() => void) | undefined

  /** `decode` must copy what it keeps, as `pg` reuses the bytes. */
  constructor(
    connection: Connection,
    command: string,
    decode: (bytes: Buffer) => Item | undefined,
  ) {
    this.#connection = connection
    this.#command = command
    this.#decode = decode
    connection.client.query(this)
  }

  async ready(): Promise<void> {
    while (this.#items.length === 0 && !this.#hasEnded && this.#failure === undefined) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve
      })
      await this.#connection.watched(() => woken)
    }
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Resolves to one item or more, and to undefined at the end. */
  async take(most: number): Promise<Item[] | undefined> {
    await this.ready()
    const items = this.#items
    if (items.length > most) return items.splice(0, most)
    this.#items = []
    this.#queuedBytes = 0
    this.#connection.socket.resume()
    return items.length === 0 ? undefined : items
  }

  submit(wire: pg.Connection): void {
    wire.query(this.#command)
  }

  handleCopyData({ chunk }: { chunk: Buffer }): void {
    if (this.#failure !== undefined) return
    try {
      const item = this.#decode(chunk)
      if (item === undefined) return
      this.#items.push(item)
    } catch (error) {
      this.#failure = new ConnectError(`A row of PostgreSQL cannot be read: ${errorText(error)}`)
    }
    this.#queuedBytes += chunk.length
    if (this.#queuedBytes > MAX_QUEUED_BYTES) this.#connection.socket.pause()
    this.#notify()
  }

  handleCommandComplete(): void {
    // ReadyForQuery follows, unless the server is shutting down.
  }

  handleReadyForQuery(): void {
    this.#hasEnded = true
    this.#notify()
  }

  handleError(error: Error): void {
    this.#failure ??= this.#connection.explain(error)
    this.#notify()
  }

  #notify(): void {
    this.#wake?.()
    this.#wake = undefined
  }
}
