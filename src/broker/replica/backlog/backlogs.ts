import {
  type ControlPeer,
  type ControlRequest,
  type ControlResponseBody,
  ErrorCode,
  KafkaError,
  requireAccepted,
} from '#protocol'
import { type Clock, NetworkError } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import type { MetadataView } from '../../metadata/image.ts'
import type { Partition } from '../partition.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import { NOTHING_UNREAD, Reading, UnreadTimes } from './unread-times.ts'

/** The offset of a position that has none, and whose records count from `sinceMs`. */
export const UNCOMMITTED = Number.POSITIVE_INFINITY

/** Where groups are in partitions, as columns of the same length. */
export interface Positions {
  readonly topics: string[]
  readonly partitions: number[]
  readonly offsets: number[]
  /** The time from which records count if the offset is `UNCOMMITTED`, else NaN. */
  readonly sinceMs: number[]
  /** The `readerName` of the member that has the partition if the offset is `UNCOMMITTED`. */
  readonly readers: string[]
}

/** What is unread at each position, as columns. NaN stands for unknown. */
export interface Backlog {
  /** The offset from which the records are unread. */
  readonly offsets: number[]
  readonly highWatermarks: number[]
  /** The timestamp of the next unread record, or `NOTHING_UNREAD` if there is none. */
  readonly timestampsMs: number[]
  /** False if the group's start is unknown, so that records before the offset may be unread too. */
  readonly areExact: boolean[]
}

export interface BacklogsOptions {
  readonly clock: Clock
  readonly brokerId: number
  readonly metadata: MetadataView
  readonly replicas: ReplicaManager
  /** Returns a connection to a broker. Throws `NetworkError` while its address is unknown. */
  readonly peer: (brokerId: number) => ControlPeer
}

/** Time after which a scrape reads no more logs. The next one goes on where it has stopped. */
const READ_MS = 2_000
/** The wait for another broker. Added to `READ_MS`, it is well below Prometheus' 10 s timeout. */
const ANSWER_MS = 2_000
/** The wait for a sign of life from a broker that has not answered the last time. */
const SILENT_MS = 100
const MAX_POSITIONS_PER_REQUEST = 10_000

/** Tells how far consumers are behind, from this broker's replicas or from other leaders. */
export class Backlogs {
  readonly #options: BacklogsOptions
  readonly #times: UnreadTimes
  /** The brokers that have not answered the last time, with the empty request that tests each. */
  readonly #silent = new Map<number, Promise<void> | undefined>()

  constructor(options: BacklogsOptions) {
    this.#options = options
    this.#times = new UnreadTimes(options.clock)
  }

  async of(positions: Positions): Promise<Backlog> {
    const reading = new Reading(this.#options.clock, READ_MS)
    const backlog = await this.#ofOwnReplicas(positions, reading)
    const asked = [...backlog.elsewhere].map(([leaderId, rows]) =>
      this.#ask(leaderId, rows, positions, backlog, reading),
    )
    await Promise.all([this.#findTimes(positions, backlog, reading), ...asked])
    return backlog
  }

  /** Answers other brokers. Returns undefined if the message belongs to another module. */
  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    if (request.request !== 'backlog') return undefined
    const { topics, partitions, offsets, sinceMs, readers, readMs } = request.backlog
    const positions = {
      topics: topics ?? [],
      partitions: partitions ?? [],
      offsets: offsets ?? [],
      sinceMs: sinceMs ?? [],
      readers: readers ?? [],
    }
    const { length } = positions.topics
    const isWhole = positions.partitions.length === length && positions.offsets.length === length
    if (!isWhole || length > MAX_POSITIONS_PER_REQUEST) {
      const reason = `a request has up to ${MAX_POSITIONS_PER_REQUEST} whole positions`
      throw new KafkaError(ErrorCode.INVALID_REQUEST, reason)
    }
    return this.#answer(positions, Math.min(readMs ?? 0, READ_MS))
  }

  async #answer(positions: Positions, readMs: number): Promise<ControlResponseBody> {
    const reading = new Reading(this.#options.clock, readMs)
    const backlog = await this.#ofOwnReplicas(positions, reading)
    await this.#findTimes(positions, backlog, reading)
    const { offsets, highWatermarks, timestampsMs, areExact } = backlog
    return { backlog: { offsets, highWatermarks, timestampsMs, areExact } }
  }

  /**
   * Fills in the high watermarks of local replicas, and groups the rows that need more work by
   * local partition (`behind`) or by leader (`elsewhere`).
   */
  async #ofOwnReplicas(positions: Positions, { budget }: Reading) {
    const { brokerId, metadata, replicas } = this.#options
    const { topics, partitions } = positions
    const offsets = positions.offsets.map((each) => (each === UNCOMMITTED ? Number.NaN : each))
    const highWatermarks = offsets.map(() => Number.NaN)
    const timestampsMs = [...highWatermarks]
    const areExact = positions.offsets.map((each) => each !== UNCOMMITTED)
    const behind = new Map<Partition, number[]>()
    const elsewhere = new Map<number, number[]>()
    for (let row = 0; row < topics.length; row++) {
      if (budget.isOver()) await budget.pause()
      const [topic, index] = [topics[row]!, partitions[row]!]
      const image = metadata.current.topicsByName.get(topic)?.partitions[index]
      if (image === undefined) continue
      const { leaderId, inSyncReplicas } = image
      // The log of a replica that is catching up ends too early.
      const isCurrent = leaderId === -1 || inSyncReplicas.includes(brokerId)
      // Only the leader knows where a member has started.
      const mayKnow = !positions.readers[row] || leaderId === -1 || leaderId === brokerId
      const own = isCurrent && mayKnow ? replicas.find(topic, false, index) : undefined
      if (own !== undefined) {
        highWatermarks[row] = own.highWatermark
        if (offsets[row]! >= own.highWatermark) timestampsMs[row] = NOTHING_UNREAD
        else behind.getOrInsertComputed(own, () => []).push(row)
      } else if (leaderId !== -1 && leaderId !== brokerId) {
        elsewhere.getOrInsertComputed(leaderId, () => []).push(row)
      }
    }
    return { offsets, highWatermarks, timestampsMs, areExact, behind, elsewhere }
  }

  async #findTimes(
    { sinceMs, readers }: Positions,
    backlog: Backlog & { readonly behind: ReadonlyMap<Partition, number[]> },
    reading: Reading,
  ): Promise<void> {
    const { offsets, behind, timestampsMs, areExact } = backlog
    const { readerStarts } = this.#options.replicas
    for (const [partition, all] of behind) {
      for (const row of all) {
        const since = sinceMs[row] ?? Number.NaN
        if (Number.isNaN(since)) continue
        if (reading.budget.isOver()) await reading.budget.pause()
        const firstNew = await this.#times.offsetSince(partition, since, reading)
        const start = readerStarts?.startOf(partition, readers[row] ?? '', since)
        const { logStartOffset } = partition.log
        offsets[row] = Math.max(logStartOffset, Math.min(firstNew, start ?? firstNew))
        areExact[row] = start !== undefined || firstNew <= logStartOffset
      }
      const rows = all.filter((row) => !Number.isNaN(offsets[row]))
      if (rows.length === 0) continue
      rows.sort((one, other) => offsets[one]! - offsets[other]!)
      const times = await this.#times.at(partition, pick(offsets, rows), reading)
      for (const [at, row] of rows.entries()) timestampsMs[row] = times[at]!
    }
  }

  /** Asks a leader for its rows. They stay unknown if it does not answer or its release cannot. */
  async #ask(
    leaderId: number,
    all: readonly number[],
    { topics, partitions, offsets, sinceMs, readers }: Positions,
    backlog: Backlog,
    { untilMs }: Reading,
  ): Promise<void> {
    const { clock, peer } = this.#options
    if (this.#silent.has(leaderId)) await within(clock, SILENT_MS, this.#test(leaderId), () => {})
    if (this.#silent.has(leaderId)) return
    try {
      for (let from = 0; from < all.length; from += MAX_POSITIONS_PER_REQUEST) {
        const rows = all.slice(from, from + MAX_POSITIONS_PER_REQUEST)
        const readMs = Math.max(0, Math.floor(untilMs - clock.monotonicMs()))
        const request = {
          topics: pick(topics, rows),
          partitions: pick(partitions, rows),
          offsets: pick(offsets, rows),
          sinceMs: pick(sinceMs, rows),
          readers: pick(readers, rows),
          readMs,
        }
        const response = await peer(leaderId).control({ backlog: request }, readMs + ANSWER_MS)
        requireAccepted(response)
        for (const [at, row] of rows.entries()) {
          const offset = response.backlog?.offsets?.[at] ?? backlog.offsets[row]!
          if (Number.isNaN(offset)) continue
          backlog.offsets[row] = offset
          backlog.areExact[row] ||= response.backlog?.areExact?.[at] ?? false
          backlog.highWatermarks[row] = response.backlog?.highWatermarks?.[at] ?? Number.NaN
          backlog.timestampsMs[row] = response.backlog?.timestampsMs?.[at] ?? Number.NaN
        }
      }
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof KafkaError)) throw error
      if (error.code === 'ETIMEDOUT') this.#silent.set(leaderId, this.#silent.get(leaderId))
    }
  }

  /** Resolves when a silent broker has answered, and is silent no more, or has failed again. */
  #test(brokerId: number): Promise<void> {
    const ask = async () => this.#options.peer(brokerId).control({ backlog: {} }, ANSWER_MS)
    const test =
      this.#silent.get(brokerId) ??
      ask().then(
        () => void this.#silent.delete(brokerId),
        () => void this.#silent.set(brokerId, undefined),
      )
    this.#silent.set(brokerId, test)
    return test
  }
}

function pick<Value>(column: readonly Value[], rows: readonly number[]): Value[] {
  return rows.map((row) => column[row]!)
}
