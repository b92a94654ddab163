import type { KafkaClient } from '../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../client/offsets.ts'
import { pause } from '../../../env/pause.ts'
import { HttpError } from '../../../http/http-error.ts'
import { Cursor, MAX_PARTITIONS, tagOf } from './cursor.ts'
import type { Gap } from './events.ts'
import { type Layout, layoutOf } from './layout.ts'
import type { BroadcastOptions } from './options.ts'

/** Another node may have known of new partitions this much earlier. */
const METADATA_LAG_MS = 1_000

interface Ends {
  readonly layout: Layout
  readonly end: Cursor
}

export interface Start extends Ends {
  readonly cursor: Cursor
  readonly gaps: readonly Gap[]
}

/** Finds where subscribers begin. Subscribers that arrive together share the lookups. */
export class StartFinder {
  readonly #client: KafkaClient
  readonly #ends = new Lookups<Ends>()
  readonly #times = new Lookups<Cursor>()

  constructor(client: KafkaClient) {
    this.#client = client
  }

  async of({ topic, from }: BroadcastOptions): Promise<Start> {
    const lookUp = () => this.#ends.run(topic, () => this.#endsOf(topic))
    let ends = await lookUp()
    if (from instanceof Cursor && isInMorePartitions(from, ends.end)) {
      await pause(this.#client.world.clock, METADATA_LAG_MS)
      ends = await lookUp()
    }
    const { layout, end } = ends
    const at = (time: number) =>
      this.#times.run(`${layout.topicId} ${time}`, () => this.#cursorAt(layout, time, end))
    if (from === 'end') return { cursor: end, gaps: [], ...ends }
    if (!(from instanceof Cursor)) {
      return { cursor: await at(from === 'start' ? OffsetTime.earliest : from), gaps: [], ...ends }
    }
    if (from.tag === end.tag) return { ...withinEnd(from, end), ...ends }
    const message = `the last event id is of another topic, or of an earlier ${topic} that was deleted`
    const gaps = [{ reason: 'recreated', message }] as const
    return { cursor: await at(OffsetTime.earliest), gaps, ...ends }
  }

  async #endsOf(topic: string): Promise<Ends> {
    const layout = await this.#client.withRetries(() => layoutOf(this.#client, topic))
    if (layout.leaders.length > MAX_PARTITIONS) {
      const reason = `a topic with more than ${MAX_PARTITIONS} partitions is read only in a group`
      throw new HttpError(422, reason)
    }
    return { layout, end: await this.#cursorAt(layout, OffsetTime.latest, undefined) }
  }

  /** Looks up the cursor for a time. A partition without so late a record begins at `end`. */
  async #cursorAt(layout: Layout, time: number, end: Cursor | undefined): Promise<Cursor> {
    const { topic, topicId, leaders } = layout
    const questions = leaders.map((_, partition) => ({ topic, partition, time }))
    const found = await listOffsets(this.#client, questions, 'read_committed')
    const offsets = found.map(({ partition, offset }) =>
      offset < 0 ? (end?.at(partition) ?? 0) : offset,
    )
    return new Cursor(tagOf(topicId), offsets)
  }
}

function isInMorePartitions({ tag, offsets }: Cursor, end: Cursor): boolean {
  return tag === end.tag && offsets.findLastIndex((offset) => offset > 0) >= end.offsets.length
}

/**
 * Cuts a cursor back to the end of the log, which shrinks after an unclean election or a restore.
 * Partitions that the topic lacks are dropped, or they would lose their first records if added
 * later.
 */
function withinEnd(cursor: Cursor, end: Cursor): Pick<Start, 'cursor' | 'gaps'> {
  const gaps: Gap[] = []
  const count = end.offsets.length
  const offsets = cursor.offsets.slice(0, count).map((from, partition) => {
    const to = end.at(partition)
    if (from <= to) return from
    const message = `partition ${partition} ends at offset ${to}, before the position ${from}`
    gaps.push({ reason: 'truncated', message, partition, from, to })
    return to
  })
  if (isInMorePartitions(cursor, end)) {
    const message = `the last event id has positions in more partitions than the topic's ${count}`
    gaps.push({ reason: 'truncated', message })
  }
  return { cursor: new Cursor(cursor.tag, offsets), gaps }
}

/** Shares lookups. A caller that comes during one gets the next, so no answer is stale. */
class Lookups<Value> {
  readonly #running = new Map<string, { readonly current: Promise<Value>; next?: Promise<Value> }>()

  run(key: string, lookUp: () => Promise<Value>): Promise<Value> {
    const running = this.#running.get(key)
    if (running === undefined) return this.#begin(key, lookUp)
    const again = () => this.#begin(key, lookUp)
    running.next ??= running.current.then(again, again)
    return running.next
  }

  #begin(key: string, lookUp: () => Promise<Value>): Promise<Value> {
    const current = lookUp().finally(() => {
      if (this.#running.get(key)?.next === undefined) this.#running.delete(key)
    })
    this.#running.set(key, { current })
    return current
  }
}
