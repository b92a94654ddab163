import { ErrorCode } from '#protocol'
import { coalesceCalls } from '../../../base/coalesced.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import { Fetcher, type Take } from '../../../client/fetcher.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { PackedRecords } from '../../../client/packed-records.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { Partitions } from '../routing/partitions.ts'
import { hasReached, offsetIn, type Positions } from '../routing/positions.ts'
import { RECEIPT_HEADER } from '../routing/records.ts'
import type { InboundRecord } from './session-record.ts'

const FETCH_BYTES = 256 * 1024
const RECENT_MS = 1_000

export function receiptOf(sessionId: string, number: number, packetId: number): string {
  return `${sessionId}:${number}:${packetId}`
}

interface Search {
  readonly inbound: InboundRecord
  readonly unreleased: Set<number>
  nextNumber: number
}

/**
 * Finds the QoS 2 messages that a crashed node had stored but not yet noted in their session. Each
 * such record names its session and packet id in a header.
 */
export class Receipts {
  readonly #client: KafkaClient
  readonly #partitions: Partitions
  readonly #logFailure: (error: unknown) => void
  /** The waiting searches by session id. One pass through the log serves them all. */
  #waiting = new Map<string, Search>()
  readonly #search = coalesceCalls(() => this.#searchAll())
  #ends: { readonly positions: Positions; readonly atMs: number } | undefined
  #isAsking = false

  constructor(client: KafkaClient, partitions: Partitions, logFailure: (error: unknown) => void) {
    this.#logFailure = logFailure
    this.#client = client.fork()
    this.#partitions = partitions
  }

  /** The ends of the log as of a moment ago, or undefined if none are known. */
  get recentEnds(): Positions | undefined {
    const ageMs = this.#client.world.clock.monotonicMs() - (this.#ends?.atMs ?? -Infinity)
    if (ageMs > RECENT_MS && !this.#isAsking) this.ends().catch(this.#logFailure)
    return ageMs < 5 * RECENT_MS ? this.#ends?.positions : undefined
  }

  async ends(): Promise<Positions> {
    this.#isAsking = true
    try {
      const positions = await this.#partitions.ends()
      this.#ends = { positions, atMs: this.#client.world.clock.monotonicMs() }
      return positions
    } finally {
      this.#isAsking = false
    }
  }

  /** Returns a session's QoS 2 state, completed by the messages that are found only in the log. */
  async complete(sessionId: string, inbound: InboundRecord): Promise<InboundRecord> {
    const { nextNumber, unreleased } = inbound
    const search: Search = { inbound, unreleased: new Set(unreleased), nextNumber }
    this.#waiting.set(sessionId, search)
    await this.#search()
    return { unreleased: [...search.unreleased], nextNumber: search.nextNumber }
  }

  async #searchAll(): Promise<void> {
    const searches = this.#waiting
    this.#waiting = new Map()
    const ends = await this.#settledEnds()
    const take: Take = (fetched, position) => {
      const packed = new PackedRecords(fetched, position, Infinity, () => undefined)
      for (let part = packed.take(FETCH_BYTES); part.length > 0; part = packed.take(FETCH_BYTES)) {
        for (const record of part) note(record, searches)
      }
      return packed.nextOffset
    }
    for (const each of this.#partitions.all) {
      const { topic, partition } = each
      const fetcher = new Fetcher(this.#client, [topic], 'read_uncommitted', FETCH_BYTES)
      const end = offsetIn(ends, each)
      let offset = end
      for (const { inbound } of searches.values()) {
        offset = Math.min(offset, offsetIn(inbound.searchFrom ?? ends, each))
      }
      while (offset < end) {
        offset = (await fetcher.next([{ topic, partition, offset }], take))[0]?.offset ?? offset
      }
    }
  }

  /** Waits until each record that a leader has appended by now is replicated, or lost for good. */
  async #settledEnds(): Promise<Positions> {
    let appended = await this.#partitions.appendedEnds()
    return this.#client.withRetries(async () => {
      const ends = await this.#partitions.ends()
      if (hasReached(ends, appended)) return ends
      // A new leader may have a shorter log.
      const [before, now] = [appended, await this.#partitions.appendedEnds()]
      appended = this.#partitions.positions((each) =>
        Math.min(offsetIn(before, each), offsetIn(now, each)),
      )
      throw new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE, 'records wait for their replicas')
    })
  }
}

function note({ headers }: ReceivedRecord, searches: ReadonlyMap<string, Search>): void {
  const last = headers.at(-1)
  if (last?.key !== RECEIPT_HEADER) return
  const [sessionId = '', number, packetId] = last.value?.toString().split(':') ?? []
  const search = searches.get(sessionId)
  if (search === undefined || !(Number(number) >= search.inbound.nextNumber)) return
  search.unreleased.add(Number(packetId))
  search.nextNumber = Math.max(search.nextNumber, Number(number) + 1)
}
