import { ErrorCode } from '#protocol'
import { BrokerError, hasCode } from '../../../client/broker-error.ts'
import type { GroupDescription } from '../../../client/group-descriptions.ts'
import {
  type Destination,
  type GroupPosition,
  plannedOffsets,
  withinLogs,
} from '../../../client/group-offsets.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { Leaders } from '../../../client/leaders.ts'
import { startingPoints } from '../../../client/starting-points.ts'
import {
  type Position,
  partitionKey,
  type TopicPartition,
} from '../../../client/topic-partition.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { durationOf, momentOf } from '../moments.ts'
import { ToolFailure } from '../tool-failure.ts'
import { type Column, grid } from './columns.ts'
import { PARTITION_COLUMNS } from './group-columns.ts'
import { partitionsOf } from './partition-words.ts'

/** Options of --reset-offsets for groups of every kind. */
export const resetOptions = {
  'dry-run': { doc: 'with --reset-offsets: only show the result' },
  execute: { doc: 'with --reset-offsets: change the offsets' },
  export: { doc: 'print the offsets as CSV, for --from-file' },
  'to-earliest': { doc: 'reset to the earliest record' },
  'to-latest': { doc: 'reset to the end of the log' },
  'to-current': { doc: 'reset to the committed offset' },
  'to-offset': { argument: 'N', doc: 'reset to this offset' },
  'to-datetime': {
    argument: 'YYYY-MM-DDTHH:mm:SS.sss',
    doc: 'reset to the first record since this time',
  },
  'from-file': { argument: 'FILE', doc: 'reset to the offsets in a file of --export' },
} as const satisfies OptionTable

/** Returns a group's state. A missing group counts as 'Empty', since its offsets can be reset. */
export async function stateForReset(described: Promise<GroupDescription[]>): Promise<string> {
  try {
    const [group] = await described
    return group?.state ?? 'Empty'
  } catch (error) {
    if (hasCode(error, ErrorCode.GROUP_ID_NOT_FOUND)) return 'Empty'
    throw error
  }
}

/**
 * Returns the new offsets of a group. `current` returns the partitions of --all-topics and the
 * offsets of --to-current.
 */
export async function newPositions(
  client: KafkaClient,
  groupId: string,
  options: ParsedOptions,
  context: ToolContext,
  current: () => Promise<readonly GroupPosition[]>,
): Promise<readonly Position[]> {
  if (options.has('from-file')) {
    const positions = positionsFromFile(options, context, groupId)
    if (positions.length === 0) {
      context.print(`\nError: The file of --from-file has no offsets for the group ${groupId}.`)
    }
    return withinLogs(client, positions)
  }
  const destination = destinationOf(options, context)
  const partitions = options.has('all-topics')
    ? await current()
    : await partitionsOf(client, options.all('topic'))
  await requireExisting(client, partitions)
  const positions = await plannedOffsets(client, partitions, destination, current).catch(
    (error: unknown) => {
      throw error instanceof RangeError ? new UsageError(error.message) : error
    },
  )
  if (typeof destination === 'object' && 'timeMs' in destination) {
    const ends = await startingPoints(client, positions, 'latest')
    for (const [index, { topic, partition, offset }] of positions.entries()) {
      if (offset !== ends[index]?.offset) continue
      context.print(
        `\nWarn: Partition ${partition} of ${topic} has no record since that time, so its new offset is the end of the log.`,
      )
    }
  }
  return positions
}

async function requireExisting(
  client: KafkaClient,
  partitions: readonly TopicPartition[],
): Promise<void> {
  const topics = partitions.map(({ topic }) => topic)
  const { partitionsOf: existing } = await client.withRetries(() => Leaders.of(client, topics))
  const missing = partitions.filter(
    ({ topic, partition }) => existing.get(topic)?.includes(partition) !== true,
  )
  if (missing.length === 0) return
  throw new BrokerError(
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    `Some partitions do not exist: ${missing.map(partitionKey).join(', ')}. kafka-topics --describe lists those that do.`,
  )
}

/** Prints the new offsets of each group, with --export as CSV. */
export function printResets(
  planned: ReadonlyMap<string, readonly Position[]>,
  options: ParsedOptions,
  { print, shown }: ToolContext,
): void {
  if (!options.has('export')) {
    for (const line of resetTable(planned)) print(shown(line))
    return
  }
  const isSingle = options.all('group').length === 1
  const lines = [...planned].flatMap(([groupId, positions]) =>
    positions.map(({ topic, partition, offset }) =>
      [...(isSingle ? [] : [groupId]), topic, partition, offset].join(','),
    ),
  )
  print([...lines, ''].join('\n'))
}

function resetTable(planned: ReadonlyMap<string, readonly Position[]>): string[] {
  if (planned.size === 0) return ['']
  const rows = [...planned].flatMap(([groupId, positions]) =>
    positions.map((position) => ({ groupId, ...position })),
  )
  const columns: Column<(typeof rows)[number]>[] = [
    { title: 'GROUP', fits: 15, cell: ({ groupId }) => groupId },
    ...PARTITION_COLUMNS,
    { title: 'NEW-OFFSET', cell: ({ offset }) => offset },
  ]
  return ['', ...grid(columns, rows)]
}

function destinationOf(options: ParsedOptions, { world: { clock } }: ToolContext): Destination {
  const offset = options.number('to-offset')
  const shiftBy = options.number('shift-by', Number.NEGATIVE_INFINITY)
  const moment = options.one('to-datetime')
  const duration = options.one('by-duration')
  const chosen: Destination[] = [
    ...(options.has('to-earliest') ? (['earliest'] as const) : []),
    ...(options.has('to-latest') ? (['latest'] as const) : []),
    ...(options.has('to-current') ? (['current'] as const) : []),
    ...(offset === undefined ? [] : [{ offset }]),
    ...(shiftBy === undefined ? [] : [{ shiftBy }]),
    ...(moment === undefined ? [] : [{ timeMs: momentOf(moment) }]),
    ...(duration === undefined ? [] : [{ timeMs: clock.now() - durationOf(duration) }]),
  ]
  const [destination] = chosen
  if (destination !== undefined && chosen.length === 1) return destination
  throw new UsageError(
    'Say where to move the offsets, with exactly one of --to-earliest, --to-latest, --to-current, --to-offset, --to-datetime, --shift-by, --by-duration and --from-file.',
  )
}

/** Parses lines `topic,partition,offset`, optionally preceded by the group. */
function positionsFromFile(
  options: ParsedOptions,
  context: ToolContext,
  groupId: string,
): Position[] {
  const path = options.required('from-file')
  return context
    .textIn(path)
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '')
    .flatMap((line) => {
      const cells = line.split(',').map((cell) => cell.trim().replace(/^"(.*)"$/, '$1'))
      const [group = groupId, topic = '', partition, offset] =
        cells.length === 3 ? [groupId, ...cells] : cells
      const isNumeric = /^\d+$/.test(partition ?? '') && /^\d+$/.test(offset ?? '')
      if (!isNumeric) throw new ToolFailure(`${path} has an invalid line: ${line}`)
      return group === groupId
        ? [{ topic, partition: Number(partition), offset: Number(offset) }]
        : []
    })
}
