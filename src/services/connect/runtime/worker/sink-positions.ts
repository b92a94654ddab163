import { type CommittedOffset, committedOffsets } from '../../../../client/committed-offsets.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import {
  type Position,
  partitionKey,
  type TopicPartition,
} from '../../../../client/topic-partition.ts'
import { MINUTE_MS } from '../../../../config/keys/row.ts'
import { RESET_OFFSETS, RESTART, SET_OFFSETS } from '../../../notices/choices.ts'
import { type Notice, noticeOf } from '../../../notices/notice.ts'
import { ConnectError } from '../../errors.ts'
import type { OpenedPartition, SinkTask } from '../../plugins/task.ts'
import { RESET_KEY } from '../../validation/client-overrides.ts'
import type { OffsetTopicEntry } from '../entries.ts'
import { groupOf } from '../names.ts'
import { isolationOf } from './client-options.ts'
import type { RunContext } from './run.ts'
import type { SinkMembership } from './sink-membership.ts'
import type { NewStart, SinkTables } from './sink-tables.ts'
import type { InputPartition } from './subscription.ts'

interface Input extends InputPartition, OpenedPartition {
  /** All records below this offset are stored in the target. */
  offset: number
  committed: number
  end: number
}

/** Offsets are committed again this often, so that they outlast a long stop of the sink. */
const RENEWAL_MS = 60 * MINUTE_MS

export const HOW_TO_MOVE = 'stop the connector, change or reset its offsets, and resume it'

/**
 * Tracks how far a sink has stored each partition, and commits that to its group. A commit's
 * metadata repeats the offset, which reveals a later change by a tool or a restore.
 */
export class SinkPositions {
  readonly #run: RunContext
  readonly #tables: SinkTables
  readonly #membership: SinkMembership
  readonly #inputs = new Map<string, Input>()
  readonly #topics = new Set<string>()
  #renewedMs: number

  constructor(run: RunContext, tables: SinkTables, membership: SinkMembership) {
    this.#run = run
    this.#tables = tables
    this.#membership = membership
    this.#renewedMs = run.context.clock.monotonicMs()
  }

  /** Throws `ConnectError` for a partition of a topic that has been created again. */
  isOpen(partition: InputPartition): boolean {
    const known = this.#inputs.get(partitionKey(partition))
    if (known !== undefined && known.topicId !== partition.topicId) throw recreated(partition)
    return known !== undefined
  }

  /** Opens new partitions in the sink, and resolves to the positions at which reading begins. */
  async open(partitions: readonly InputPartition[], sink: SinkTask): Promise<Position[]> {
    const { client, context, writer } = this.#run
    // The previous worker's last commit may not have reached the group yet.
    const committed = byPartition(
      await committedOffsets(client, groupOf(context.name), partitions, { requireStable: true }),
    )
    const time = OffsetTime[context.config[RESET_KEY] === 'latest' ? 'latest' : 'earliest']
    const questions = partitions.map((each) => ({ time, ...each }))
    const starts = byPartition(await listOffsets(client, questions, isolationOf(context.config)))
    const entries: OffsetTopicEntry[] = []
    const begun: NewStart[] = []
    const resumed = new Set([...this.#inputs.values()].map(({ topic }) => topic))
    const inputs = partitions.map((partition): Input => {
      const key = partitionKey(partition)
      const {
        offsetsVersion,
        isKept,
        offset: ofGroup,
      } = this.#reconcile(partition, committed.get(key), entries)
      const offset = ofGroup ?? starts.get(key)?.offset ?? 0
      if (isKept) resumed.add(partition.topic)
      else if (ofGroup !== undefined || time === OffsetTime.earliest)
        begun.push({ ...partition, offset, isSet: ofGroup !== undefined })
      return { offsetsVersion, offset, committed: offset, end: offset, ...partition }
    })
    await this.#tables.begin(begun, (topic) => !resumed.has(topic))
    // The versions must be committed before the target can store one of them.
    await writer.commit({
      entries: [...entries, ...this.#tables.changes()],
      offsets: inputs.map(toCommit),
      committer: this.#membership.committer,
    })
    const opened = inputs.map(({ topic, partition, offsetsVersion }) => ({
      topic,
      partition,
      offsetsVersion,
    }))
    const own = await sink.open(opened, inputs.map(positionOf))
    for (const input of inputs) this.#inputs.set(partitionKey(input), input)
    this.stored(own)
    const positions = inputs.map(positionOf)
    await this.#tables.resume(positions, sink)
    return positions
  }

  stored(positions: readonly Position[]): void {
    for (const position of positions) {
      const input = this.#inputs.get(partitionKey(position))
      if (input !== undefined) input.offset = position.offset
    }
  }

  used(topic: string): void {
    this.#topics.add(topic)
  }

  /** Commits the positions that have changed, and notes the topics in use. */
  async commit(): Promise<void> {
    const { context, writer, used } = this.#run
    const nowMs = context.clock.monotonicMs()
    const isRenewal = nowMs - this.#renewedMs > RENEWAL_MS
    if (isRenewal) this.#renewedMs = nowMs
    const due = [...this.#inputs.values()].filter(
      (each) => isRenewal || each.offset !== each.committed,
    )
    const entries = [...used.entriesFor(this.#topics), ...this.#tables.changes()]
    this.#topics.clear()
    if (due.length + entries.length === 0) return
    for (const input of due) input.committed = input.offset
    const { committer } = this.#membership
    await writer.commit({ entries, offsets: due.map(toCommit), committer })
  }

  get progress(): Iterable<Position & { readonly end: number }> {
    return this.#inputs.values()
  }

  /** Takes the known end offsets of partitions, and returns the total lag. */
  lag(ends: readonly Position[]): number {
    for (const end of ends) {
      const input = this.#inputs.get(partitionKey(end))
      if (input !== undefined) input.end = end.offset
    }
    let lag = 0
    for (const { offset, end } of this.#inputs.values()) lag += Math.max(0, end - offset)
    return lag
  }

  /**
   * Returns the `offsetsVersion` and the offset of a partition. The version stays, so that the
   * target's own offsets and state still count, unless the group's offset was changed from outside
   * or the topic is a new one. Adds what must be stored to `entries`.
   */
  #reconcile(
    input: InputPartition,
    committed: CommittedOffset | undefined,
    entries: OffsetTopicEntry[],
  ) {
    const { writer, task, client, context, reporter } = this.#run
    const { topic, partition, topicId } = input
    const id = { topic, partition }
    const known = writer.entries.get('input', id)
    const version = known?.['offsetsVersion']
    const isOwnOffset =
      committed !== undefined && committed.metadata === `${version}@${committed.offset}`
    const isSameJob = known?.['jobId'] === task.jobId
    const isSameTopic = known?.['topicId'] === topicId
    // If the group has no offset, the target's own position counts, unless the job is new.
    const goesOn = isOwnOffset || (committed === undefined && isSameJob)
    if (goesOn && isSameJob && !isSameTopic) throw recreated(input)
    const isKept = goesOn && isSameTopic
    if (isKept && committed === undefined) reporter.add(offsetsAreGone(groupOf(context.name)))
    const offsetsVersion = isKept ? String(version) : client.world.random.bytes(8).toString('hex')
    if (!isKept || !isSameJob) {
      entries.push({ kind: 'input', id, value: { offsetsVersion, topicId, jobId: task.jobId } })
    }
    if (!isKept) entries.push({ kind: 'state', id, value: null })
    return {
      offsetsVersion,
      isKept,
      offset: isOwnOffset && !isSameTopic ? undefined : committed?.offset,
    }
  }
}

/** A deletion cannot be told from an expiry, after which a replay would repeat rows unasked. */
function offsetsAreGone(groupId: string): Notice {
  return noticeOf('advice', {
    subject: groupId,
    text: `Offsets of the group ${groupId} were deleted or have expired. The sink goes on after what its target has, and repeats nothing. To read the records again, ${HOW_TO_MOVE}`,
    choices: [RESET_OFFSETS, RESTART],
    until: 'you restart, stop or change the connector',
  })
}

function recreated({ topic }: TopicPartition): ConnectError {
  return new ConnectError(
    `The topic ${topic} was deleted and created again, so its offsets stand for other records now. To read the new one, ${HOW_TO_MOVE}`,
    { choices: [SET_OFFSETS, RESET_OFFSETS] },
  )
}

function byPartition<Each extends TopicPartition>(all: readonly Each[]): Map<string, Each> {
  return new Map(all.map((each) => [partitionKey(each), each]))
}

function positionOf({ topic, partition, offset }: Position): Position {
  return { topic, partition, offset }
}

function toCommit(input: Input) {
  return { metadata: `${input.offsetsVersion}@${input.offset}`, ...positionOf(input) }
}
