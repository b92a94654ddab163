import type { JsonObject } from '../../../../base/json/json.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import type { Position } from '../../../../client/topic-partition.ts'
import { MINUTE_MS } from '../../../../config/keys/row.ts'
import { accepting, REFILL, RESET_OFFSETS } from '../../../notices/choices.ts'
import { type Finding, noticeOf } from '../../../notices/notice.ts'
import { cleanupOf } from '../../../tables/cleanup.ts'
import { snapshotStartsOf } from '../../../tables/snapshot-header.ts'
import { type PartitionProgress, TableReading } from '../../../tables/table-reading.ts'
import { isOfDebezium } from '../../converters/json/envelope-reader.ts'
import { COLUMNS_HEADER } from '../../data/columns-header.ts'
import type { SinkRecord } from '../../data/record.ts'
import type { SinkTask } from '../../plugins/task.ts'
import { operationOf } from '../../transforms/envelope.ts'
import type { OffsetTopicEntry } from '../entries.ts'
import type { RunContext } from './run.ts'

interface Table {
  readonly reading: TableReading
  /** Whether the topic holds a table. It is undefined until a record or the config shows that. */
  isTable: boolean | undefined
}

/** Where a sink begins in a partition that it has no position for, or one that a user has set. */
export interface NewStart extends Position {
  /** Whether a user has set it, so that the sink may have stored earlier records. */
  readonly isSet: boolean
}

/** The time at which a sink was caught up is stored in steps of this, to spare it commits. */
const CAUGHT_UP_STEP_MS = 10 * MINUTE_MS
const RESET = 'the offsets are reset'

/** Tracks whether a sink has all of each topic that holds a table, and warns in its status if not. */
export class SinkTables {
  readonly #run: RunContext
  readonly #tables = new Map<string, Table>()

  constructor(run: RunContext) {
    this.#run = run
  }

  /** Notes the partitions of which the sink has no earlier records. It comes before `resume`. */
  async begin(starts: readonly NewStart[], isWholeTopic: (topic: string) => boolean) {
    const { client } = this.#run
    const questions = starts.map((each) => ({ ...each, time: OffsetTime.earliest }))
    const logStarts = await listOffsets(client, questions)
    for (const [at, { topic, partition, offset, isSet }] of starts.entries()) {
      const { reading } = this.#tableOf(topic, !isSet && isWholeTopic(topic))
      // A later offset leaves records out on purpose.
      if (offset === logStarts[at]?.offset) reading.skipTo(partition, offset, isSet)
    }
  }

  /** Checks the positions of newly opened partitions. */
  async resume(
    positions: readonly Position[],
    { readsTables, skipsTombstones }: SinkTask,
  ): Promise<void> {
    const { client } = this.#run
    for (const [topic, own] of Map.groupBy(positions, ({ topic }) => topic)) {
      const table = this.#tableOf(topic, false)
      const cleanup = await cleanupOf(client, topic)
      if (readsTables || cleanup?.isCompacted) table.isTable = true
      await table.reading.resume(
        client,
        cleanup && skipsTombstones ? { ...cleanup, tombstoneMs: 0 } : cleanup,
        own,
      )
    }
  }

  /** Returns a function for the records of a topic, unless they can change nothing here. */
  watcherOf(
    topic: string,
  ): ((raw: ReceivedRecord, record: SinkRecord | undefined) => void) | undefined {
    const table = this.#tables.get(topic)
    if (!table?.reading.hasLostStart) return undefined
    return ({ headers }, record) => {
      const starts = snapshotStartsOf(headers)
      if (starts !== undefined) table.reading.readSnapshot(starts)
      if (record === undefined || record.value.value === null) return
      table.isTable ||=
        operationOf(record.value) !== undefined ||
        isOfDebezium(record.value.schema) ||
        headers.some(({ key }) => key === COLUMNS_HEADER)
    }
  }

  /** `hasReadAll` says that the sink has reached all ends, though it may not have stored all. */
  advance(partitions: Iterable<Position & PartitionProgress>, hasReadAll: boolean): void {
    const { context, reporter } = this.#run
    const findings: Finding[] = []
    for (const [topic, own] of Map.groupBy([...partitions], ({ topic }) => topic)) {
      const { reading, isTable } = this.#tableOf(topic, false)
      reading.advance(own, context.clock.now())
      reading.hasCaughtUp ||= hasReadAll
      if (isTable !== false) findings.push(...reading.findings(isTable === true))
    }
    const notices = findings.map(({ kind, choices: own = [REFILL, RESET_OFFSETS], ...finding }) => {
      const choices = [...own, accepting('connector', context.name, finding.subject)]
      return noticeOf(kind, { choices, until: RESET, ...finding })
    })
    reporter.warnOfTopics(notices)
  }

  /** Returns the entries that differ from the stored ones. */
  changes(): OffsetTopicEntry[] {
    return [...this.#tables].flatMap(([topic, { reading, isTable }]) => {
      const { caughtUpAt, ...facts } = reading.facts
      const value: JsonObject = {
        ...facts,
        ...(caughtUpAt !== undefined && {
          caughtUpAt: caughtUpAt - (caughtUpAt % CAUGHT_UP_STEP_MS),
        }),
        ...(isTable !== undefined && { isTable }),
      }
      const stored = this.#run.writer.entries.get('table', { topic })
      if (JSON.stringify(value) === JSON.stringify(stored ?? {})) return []
      return [{ kind: 'table', id: { topic }, value }]
    })
  }

  #tableOf(topic: string, startsOver: boolean): Table {
    const known = this.#tables.get(topic)
    if (known !== undefined) return known
    const stored = startsOver ? undefined : this.#run.writer.entries.get('table', { topic })
    const { lostBefore, mayLackDeletes, caughtUpAt, isTable } = stored ?? {}
    const reading = new TableReading(topic, {
      ...(Array.isArray(lostBefore) && { lostBefore: lostBefore.map(Number) }),
      ...(typeof caughtUpAt === 'number' && { caughtUpAt }),
      mayLackDeletes: mayLackDeletes === true,
    })
    const table = { reading, isTable: typeof isTable === 'boolean' ? isTable : undefined }
    this.#tables.set(topic, table)
    return table
  }
}
