import { fetchedBatches, recordsOfBatch } from '../../client/fetched-batches.ts'
import type { FetchedPartition } from '../../client/fetcher.ts'
import { OffsetTime } from '../../client/offsets.ts'
import {
  describeUnreadable,
  type ReceivedRecord,
  type UnreadableBatch,
} from '../../client/received-records.ts'
import { pause } from '../../env/pause.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import type { EndUser } from '../../http/listener-security.ts'
import type { Entity } from './addresses.ts'
import { AmqpError } from './amqp/amqp-error.ts'
import type { Attachment, Sender, Source } from './amqp/contract.ts'
import { asTyped, entryOf, itemsOf, mapOf, symbol, timestamp, type Value } from './amqp/values.ts'
import { messageOf } from './events/to-message.ts'
import type { Caller } from './gateway.ts'
import type { HubPartition } from './hubs.ts'
import type { Receiver } from './owner-levels.ts'
import {
  beyondEnd,
  type LastEvent,
  lastEnqueuedFields,
  lastEventIn,
  offsetAt,
  type Start,
  startAtTime,
  startOf,
} from './positions.ts'

const PAGE_BYTES = 512 * 1024
/** How long to wait after an empty fetch, as happens while records load from tiered storage. */
const RETRY_MS = 50
/** A throttled receiver checks its quota at least this often, since the quota may be raised. */
const MAX_PAUSE_MS = 1_000

/** Opens a link on which a client receives the events of a partition. Rejects with `AmqpError`. */
export async function openReceiving(
  caller: Caller,
  entity: Entity,
  attachment: Attachment,
  link: Sender,
): Promise<Source> {
  if (entity.group === undefined || entity.partition === undefined) {
    const reason = 'Events are received from HUB/ConsumerGroups/GROUP/Partitions/ID.'
    throw new AmqpError('amqp:not-allowed', reason)
  }
  caller.tokens.authorize('READ', entity)
  const place = await caller.gateway.hubs.partitionOf(entity.hub, entity.partition)
  const receiving = new Receiving(caller, entity, place, link, attachment)
  await receiving.start(attachment)
  return receiving
}

/** Delivers the committed records of a partition in order, as fast as the client takes them. */
class Receiving implements Source, Receiver {
  readonly key: string
  readonly ownerLevel: bigint | undefined
  readonly #caller: Caller
  readonly #entity: Entity
  readonly #place: HubPartition
  readonly #link: Sender
  readonly #tracksLastEvent: boolean
  #last: LastEvent = { offset: -1, timestampMs: 0 }
  #offset = 0
  #skips: Start['skips']
  /** False once a fetch has reached the end, until the partition grows. */
  #mayHaveMore = true
  #isDetached = false
  #woken: (() => void) | undefined
  #unwatch: (() => void) | undefined

  constructor(
    caller: Caller,
    entity: Entity,
    place: HubPartition,
    link: Sender,
    asked: Attachment,
  ) {
    this.key = `${place.topicId}/${place.partition}/${entity.group}`
    this.ownerLevel = ownerLevelOf(asked)
    this.#caller = caller
    this.#entity = entity
    this.#place = place
    this.#link = link
    this.#tracksLastEvent = asked.desiredCapabilities.includes(
      'com.microsoft:enable-receiver-runtime-metric',
    )
  }

  async start({ filters }: Attachment): Promise<void> {
    const [caller, place] = [this.#caller, this.#place]
    const { offset, awaitedMs, skips } = await startOf(caller, place, filters)
    const stableOffset = await offsetAt(caller, place, OffsetTime.latest, 'read_committed')
    // Admission comes last, so that a link which is refused takes the partition from nobody.
    await caller.gateway.owners.admit(this)
    this.#offset = offset
    this.#skips = skips
    this.#unwatch = caller.gateway.hubs.watch(place, stableOffset, () => {
      this.#mayHaveMore = true
      this.wake()
    })
    this.#run(awaitedMs).catch((error: unknown) => this.detach(error))
  }

  get isDetached(): boolean {
    return this.#link.isDetached
  }

  check(): EndUser {
    return this.#caller.tokens.authorize('READ', this.#entity)
  }

  wake(): void {
    this.#woken?.()
    this.#woken = undefined
  }

  detach(error: unknown): void {
    this.#link.detach(error)
  }

  detached(): void {
    this.#isDetached = true
    this.#unwatch?.()
    this.#caller.gateway.owners.leave(this)
    this.wake()
  }

  #untilWoken(): Promise<void> {
    return new Promise((resolve) => {
      this.#woken = resolve
    })
  }

  /** Moves the position past the events that are stored before a time that is still to come. */
  async #waitFor(timeMs: number): Promise<void> {
    const link = this.#link
    const isEarly = () => this.#caller.gateway.context.env.clock.now() < timeMs
    while (!this.#isDetached && isEarly()) {
      const isDraining = link.isDraining && link.maySend
      if (this.#mayHaveMore || isDraining) {
        this.#mayHaveMore = false
        const { offset, awaitedMs } = await startAtTime(this.#caller, this.#place, timeMs)
        if (isEarly()) this.#offset = offset
        if (awaitedMs === undefined) break
        if (isDraining) link.drained()
      } else await this.#untilWoken()
    }
    this.#mayHaveMore = true
  }

  async #run(awaitedMs: number | undefined): Promise<void> {
    const link = this.#link
    if (awaitedMs !== undefined) await this.#waitFor(awaitedMs)
    while (!this.#isDetached) {
      const { isDraining } = link
      if ((this.#mayHaveMore || isDraining) && link.maySend) {
        this.#mayHaveMore = false
        if (!(await this.#readPage())) this.#mayHaveMore = true
        else if (isDraining) link.drained()
      } else await this.#untilWoken()
    }
  }

  /** Fetches and delivers one page. Resolves to true if that reached the end of the partition. */
  async #readPage(): Promise<boolean> {
    const { gateway, fetches } = this.#caller
    const { client, hubs } = gateway
    const quota = this.check().quota(client.settings.clientId)
    const maxBytes = Math.ceil(Math.min(PAGE_BYTES, quota?.maxFetchedBytes ?? PAGE_BYTES))
    const from = this.#offset
    const fetch = () => hubs.fetch(this.#place, from, maxBytes)
    const fetched = await client.withRetries(() => fetches.run(fetch))
    if (fetched.kind !== 'records') {
      if (fetched.kind === 'beyondEnd') throw beyondEnd(from - 1, fetched.endOffset)
      this.#skipTo(fetched.startOffset, 'they were removed before their delivery')
      return false
    }
    const { data } = fetched
    const bytes = (data.records ?? []).reduce((sum, { length }) => sum + length, 0)
    if (bytes > 0 && quota?.fetched(bytes) !== false) await this.#deliver(data, bytes)
    if (this.#offset >= data.lastStableOffset) return true
    if (this.#offset > from) return false
    await pause(client.world.clock, Math.min(quota?.throttleMs || RETRY_MS, MAX_PAUSE_MS))
    return false
  }

  async #deliver(page: FetchedPartition, pageBytes: number): Promise<void> {
    const { client, counts } = this.#caller.gateway
    const annotations = this.#tracksLastEvent ? await this.#annotationsFor(page) : undefined
    const budget = new TimeBudget(client.world.clock)
    for (const record of this.#recordsOf(page)) {
      if (budget.isOver(record.headers.length > 100)) await budget.pause()
      if (this.#skips?.(record)) continue
      while (!this.#link.maySend) if (!(await this.#waitWith(pageBytes, record))) return
      this.#link.send(messageOf(record, annotations))
      counts.received++
    }
  }

  /** Yields a page's records. The position moves past a record when the next one is asked for. */
  *#recordsOf(page: FetchedPartition): Generator<ReceivedRecord> {
    const skip = (batch: UnreadableBatch) =>
      this.#skipTo(batch.lastOffset + 1, describeUnreadable(batch))
    for (const batch of fetchedBatches(page)) {
      const records = recordsOfBatch(this.#place.topic, batch, this.#offset, skip)
      let step = records.next()
      for (; !step.done; step = records.next()) {
        yield step.value
        this.#offset = step.value.offset + 1
      }
      this.#offset = Math.max(this.#offset, step.value)
    }
  }

  /**
   * Waits for credit. Resolves to false if the page has no room in memory, and must be refetched.
   */
  async #waitWith(pageBytes: number, { key, value }: ReceivedRecord): Promise<boolean> {
    // A record keeps its whole batch in memory, which may be much larger when decompressed.
    const bytes = pageBytes + ((value ?? key)?.buffer.byteLength ?? 0)
    const { name, gateway } = this.#caller
    if (this.#isDetached || !gateway.pages.take(name, bytes)) return false
    await this.#untilWoken()
    gateway.pages.release(name, bytes)
    return true
  }

  async #annotationsFor({ lastStableOffset }: FetchedPartition): Promise<Value[]> {
    const from = Math.max(this.#offset, this.#last.offset + 1)
    const found = await lastEventIn(this.#caller, this.#place, from, lastStableOffset)
    this.#last = found ?? this.#last
    const now = timestamp(this.#caller.gateway.context.env.clock.now())
    const fields = { runtime_info_retrieval_time_utc: now, ...lastEnqueuedFields(this.#last) }
    return itemsOf(mapOf(fields, symbol))
  }

  #skipTo(offset: number, reason: string): void {
    const { context, counts } = this.#caller.gateway
    const { topic, partition } = this.#place
    const [from, { group }] = [this.#offset, this.#entity]
    const fields = { topic, partition, group, offset: from, count: offset - from, reason }
    context.env.logger.warn(fields, 'a receiver of Event Hubs skips records')
    counts.lost += offset - from
    this.#offset = offset
  }
}

function ownerLevelOf({ properties }: Attachment): bigint | undefined {
  const given = entryOf(properties, 'com.microsoft:epoch') ?? null
  if (given === null) return undefined
  const level = asTyped(given)?.value
  if (typeof level === 'bigint') return level
  if (typeof level === 'number' && Number.isSafeInteger(level)) return BigInt(level)
  throw new AmqpError('com.microsoft:argument-error', 'An owner level must be an integer.')
}
