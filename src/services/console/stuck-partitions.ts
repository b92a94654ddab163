import { describeAnyGroups } from '../../client/group-descriptions.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { byTopic, partitionKey } from '../../client/topic-partition.ts'
import { groupOf, sinkIn } from '../connect/runtime/names.ts'
import { ifKnown } from './outages.ts'
import { recordsAt } from './record-scan.ts'
import type { Behind, Offsets } from './sample.ts'

/** A partition in which a record waits for a group that does not move. */
export interface Wait extends Behind {
  /**
   * `early`: the record is old, but the console has not watched for long enough. `unknown`: the
   * group has no offset and all records are older than it, so it may have begun at the end.
   * `stopped`: it has no members, so it was stopped, or has crashed between two samples.
   */
  readonly verdict: 'stuck' | 'early' | 'unknown' | 'stopped'
  readonly waitedMs: number
}

/** What is known of a group's partition since the group last moved in it. */
interface Standstill {
  latest: Behind
  /** Since when the group is short of `target`, the end offset then. It outlasts moves. */
  readonly backlog: { readonly target: number; readonly sinceMs: number }
  readonly sinceMs: number
  /** The end offset up to which there are only markers, and aborted or open transactions. */
  emptyUpTo?: number
  record?: { readonly sinceMs: number; readonly timestampMs: number }
  /** For how long the group has had members while the record waited. */
  triedMs: number
  /** How often the group has lost all its members. */
  stops: number
  memberIds?: readonly string[]
  /** A running sink may hold records until a file is full, and has notices for its troubles. */
  isOfSink?: boolean
  /** The recent times at which a member was gone. */
  leavesMs: readonly number[]
}

export const STUCK_MS = 60_000
/** A healthy consumer commits within this time, which is the default of Kafka Streams. */
const COMMIT_MS = 30_000
/** A consumer may work off one partition after the other, so the others may wait this long. */
const BUSY_MS = 10 * 60_000
/** A group crashes in a loop if it loses members this often within `LOOP_MS`. */
const LOOP_LEAVES = 3
const LOOP_MS = 5 * 60_000
/** The most records that one sample looks up, and the most groups that it describes. */
const MAX_LOOKUPS = 200
const MAX_WATCHED = 50_000

/** Follows the groups from sample to sample. One look cannot tell a stuck group from a slow one. */
export class StuckPartitions {
  #standstills = new Map<string, Standstill>()
  /** The groups that work off a backlog, and when each last moved in it. */
  readonly #busyMs = new Map<string, number>()
  #firstMs: number | undefined
  #lastMs = 0

  /** Takes the next sample into account. */
  async waitsAt(client: KafkaClient, offsets: Offsets): Promise<Wait[]> {
    const { timeMs } = offsets
    this.#firstMs ??= timeMs
    this.#follow(offsets)
    this.#lastMs = timeMs
    const all = [...this.#standstills.values()]
    // A partition that has just moved costs no request.
    const suspects = all.filter((each) => each.sinceMs < timeMs || timeMs === this.#firstMs)
    // Running groups come first, since the look-ups of a sample are limited.
    suspects.sort((one, other) => Number(other.latest.hasMembers) - Number(one.latest.hasMembers))
    await Promise.all([
      findRecords(client, suspects, timeMs),
      followMembers(client, suspects, timeMs),
    ])
    return suspects.flatMap((each) => {
      const waitedMs = timeMs - (each.record?.sinceMs ?? timeMs)
      const verdict = this.#verdictOn(each, waitedMs, timeMs)
      return verdict === undefined ? [] : { verdict, waitedMs, ...each.latest }
    })
  }

  #follow({ timeMs, topics, behind }: Offsets): void {
    const before = this.#standstills
    this.#standstills = new Map()
    for (const latest of behind.slice(0, MAX_WATCHED)) {
      const key = `${topics.get(latest.topic)?.topicId} ${partitionKey(latest)} ${latest.groupId}`
      let own = before.get(key)
      if (own === undefined || doneOf(own.latest) !== doneOf(latest)) {
        const backlog =
          own !== undefined && doneOf(latest) < own.backlog.target
            ? own.backlog
            : { target: latest.endOffset, sinceMs: timeMs }
        own = { latest, backlog, sinceMs: timeMs, triedMs: 0, stops: 0, leavesMs: [] }
      } else before.delete(key)
      if (own.latest.hasMembers && !latest.hasMembers) own.stops++
      if (own.latest.hasMembers && latest.hasMembers && own.record)
        own.triedMs += timeMs - this.#lastMs
      own.latest = latest
      this.#standstills.set(key, own)
    }
    // The partitions that are left in `before` have moved.
    for (const { latest, backlog } of before.values()) {
      // A lag of 1 may have been a marker, which is no work.
      const isBacklog = timeMs - backlog.sinceMs > COMMIT_MS && backlog.target - doneOf(latest) > 1
      if (isBacklog && latest.hasMembers) this.#busyMs.set(latest.groupId, timeMs)
    }
    for (const [groupId, movedMs] of this.#busyMs) {
      if (timeMs - movedMs >= STUCK_MS) this.#busyMs.delete(groupId)
    }
  }

  #verdictOn(own: Standstill, waitedMs: number, nowMs: number): Wait['verdict'] | undefined {
    const { latest, record, triedMs, stops, leavesMs } = own
    if (record === undefined || (own.isOfSink && latest.hasMembers)) return undefined
    const mayBeAtEnd = latest.lag === undefined && leavesMs.length < LOOP_LEAVES
    // A group that crashes has members only now and then. One that has left once was stopped.
    const hasTried = triedMs >= STUCK_MS || stops > 1
    const patienceMs = this.#busyMs.has(latest.groupId) ? BUSY_MS : STUCK_MS
    if (hasTried && waitedMs >= patienceMs && !mayBeAtEnd) return 'stuck'
    if (!latest.hasMembers) return waitedMs >= STUCK_MS ? 'stopped' : undefined
    if (mayBeAtEnd) return 'unknown'
    const isOld = own.sinceMs === this.#firstMs && nowMs - record.timestampMs >= STUCK_MS
    return isOld ? 'early' : undefined
  }
}

/** Returns how far a group is. A share group may be done with records after its offset. */
function doneOf({ endOffset, lag }: Behind): number {
  return lag === undefined ? -1 : endOffset - lag
}

/** Finds out whether a lag is a record that a consumer gets. */
async function findRecords(client: KafkaClient, all: readonly Standstill[], nowMs: number) {
  const positions = all
    .filter(({ latest, record, emptyUpTo }) => !record && emptyUpTo !== latest.endOffset)
    .slice(0, MAX_LOOKUPS)
    .map((own) => {
      const { topic, partition, committed } = own.latest
      return { topic, partition, offset: committed ?? Math.max(0, doneOf(own.latest)), own }
    })
  const reading = byTopic(positions).map(async ([, some]) => {
    const records = await ifKnown(client, recordsAt(client, some, 'read_committed'))
    for (const [at, { own }] of some.entries()) {
      const { endOffset, lag = 0 } = own.latest
      // If the console cannot read the topic, only a lag of 1 passes for a marker.
      const timestampMs = records === undefined && lag > 1 ? nowMs : records?.[at]?.timestampMs
      if (timestampMs === undefined) own.emptyUpTo = endOffset
      else own.record = { sinceMs: nowMs, timestampMs }
    }
  })
  await Promise.all(reading)
}

/** Notes when members leave the groups whose offsets say nothing, and which groups are of sinks. */
async function followMembers(client: KafkaClient, all: readonly Standstill[], nowMs: number) {
  const unknown = all.filter(
    ({ latest: { lag, hasMembers, groupId } }) =>
      lag === undefined || (hasMembers && groupId.startsWith(groupOf(''))),
  )
  const groups = [...Map.groupBy(unknown, ({ latest }) => latest.groupId)].slice(0, MAX_LOOKUPS)
  const asking = groups.map(async ([groupId, standstills]) => {
    const [group] = (await ifKnown(client, describeAnyGroups(client, [groupId]))) ?? []
    if (group === undefined) return
    const memberIds = group.members.map(({ memberId }) => memberId)
    const present = new Set(memberIds)
    for (const own of standstills) {
      const recent = own.leavesMs.filter((timeMs) => nowMs - timeMs < LOOP_MS)
      own.leavesMs = own.memberIds?.some((id) => !present.has(id)) ? [...recent, nowMs] : recent
      own.memberIds = memberIds
      own.isOfSink = sinkIn(group) !== undefined
    }
  })
  await Promise.all(asking)
}
