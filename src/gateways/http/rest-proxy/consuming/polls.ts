import type { HttpResponse } from '../../../../env/env.ts'
import { pause } from '../../../../env/pause.ts'
import { response } from '../../../../http/responses.ts'
import { charge } from '../../access.ts'
import type { Call } from '../call.ts'
import { type Format, mediaTypeOf } from '../formats.ts'
import type { Cursor, Fetcher } from './fetcher.ts'
import { Page } from './page.ts'

export interface Source {
  readonly fetcher: Fetcher
  /** Resolves to the cursors to read. It waits up to `limitMs` for a rebalance to end. */
  cursors(call: Call, limitMs: number): Promise<readonly Cursor[]>
  /** False if the cursor was replaced or revoked. */
  isCurrent(cursor: Cursor): boolean
  /** Called for a cursor whose offset is not in the log. */
  reset(cursor: Cursor): Promise<void>
}

export interface Poll {
  readonly format: Format
  /** When the poll times out, on the client's monotonic clock. */
  readonly endMs: number
  readonly minBytes: number
  readonly maxBytes: number
}

/** The most bytes of records in one response. */
const MAX_BYTES = 4 * 1024 * 1024
/** With this much in responses that are being made or sent, further ones are small. */
const MAX_HELD_BYTES = 128 * 1024 * 1024
const SMALL_BYTES = 64 * 1024
/** The pause between fetches while a poll waits for `minBytes`. */
const GATHER_MS = 100

/** Answers requests for records, within one memory limit for all of them. */
export class Polls {
  #heldBytes = 0

  /** Answers a poll. The cursors move only once the connection has taken all records. */
  async answer(call: Call, source: Source, poll: Poll): Promise<HttpResponse> {
    const page = await this.#awaited(call, source, poll)
    const type = mediaTypeOf(poll.format)
    if (page === undefined) return response(200, type, '[]')
    charge(call, 'reading', (quota) => quota.fetched(page.bytes))
    const { json } = page
    this.#heldBytes += json.length
    call.request.onClose(() => {
      this.#heldBytes -= json.length
    })
    // Without a length, the client cannot see the end of the body before the cursors have moved.
    async function* body(sent: Page): AsyncGenerator<string> {
      yield json
      sent.pass()
    }
    return response(200, type, body(page))
  }

  /** Waits for a page of records. Resolves to undefined if none arrives in time. */
  async #awaited(call: Call, source: Source, poll: Poll): Promise<Page | undefined> {
    const { clock } = call.gateway.client.world
    let hasLeft = false
    call.request.onClose(() => {
      hasLeft = true
    })
    const leftMs = () => (hasLeft ? 0 : poll.endMs - clock.monotonicMs())
    for (;;) {
      const { page, hasMoved } = await this.#page(call, source, poll, leftMs())
      const isUsable = !page.isEmpty && page.cursors.every((cursor) => source.isCurrent(cursor))
      const isEnough = page.leavesRecords || page.bytes >= poll.minBytes
      if (isUsable && (isEnough || leftMs() <= 0)) return page
      // An empty page may still have passed markers of transactions and aborted records.
      if (page.isEmpty) page.pass()
      if (leftMs() <= 0) return undefined
      if (isUsable) await pause(clock, Math.min(GATHER_MS, leftMs()))
      else if (!hasMoved) await source.fetcher.wait(leftMs())
    }
  }

  async #page(call: Call, source: Source, poll: Poll, leftMs: number) {
    const cursors = await source.cursors(call, leftMs)
    const allowed = this.#heldBytes < MAX_HELD_BYTES ? MAX_BYTES : SMALL_BYTES
    const maxBytes = Math.min(poll.maxBytes, allowed)
    const page = new Page(call, poll.format, maxBytes)
    this.#heldBytes += maxBytes
    try {
      const fetched = await source.fetcher.fetch(cursors, maxBytes)
      for (const { cursor, from, data } of fetched) {
        if (data === undefined) await source.reset(cursor)
        else if (!page.isFull) await page.add(cursor, from, data)
      }
      return { page, hasMoved: fetched.length > 0 }
    } finally {
      this.#heldBytes -= maxBytes
    }
  }
}
