import { commitOffsets, committedOffsets } from '../../../client/committed-offsets.ts'
import { describeAnyGroups } from '../../../client/group-descriptions.ts'
import { groupLags } from '../../../client/group-lags.ts'
import {
  type Destination,
  firstProblem,
  movesTo,
  plannedOffsets,
  wholeProgress,
} from '../../../client/group-offsets.ts'
import { deleteGroups, listGroups } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { asOutage, knownGroups } from '../../../client/partial-reads.ts'
import {
  inOrder,
  type Position,
  partitionKey,
  type TopicPartition,
} from '../../../client/topic-partition.ts'
import { describeTopics } from '../../../client/topics.ts'
import { totalLag } from '../../../client/uncommitted-lag.ts'
import { sinkIn } from '../../../services/connect/runtime/names.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { TIME_FORMS, timeOf } from '../moments.ts'
import { ToolFailure } from '../tool-failure.ts'
import { type ClientCommand, oneOf, partitionNumbers } from './command.ts'
import { failingIf, partialOption, someNames } from './gaps.ts'
import { all, done, facts, type Output, sections, table } from './output.ts'

export const command: ClientCommand = {
  examples: [
    ['ottla group describe billing', 'members, assigned partitions and lag'],
    ['ottla group seek billing --to start', 'read everything again'],
    ['ottla group seek billing --to 2h', 'read the last two hours again'],
    ['ottla group seek billing -t orders -p 2 --by 1', 'skip one record'],
    ['ottla group seek billing --to 2026-12-24T18:00Z --topic orders', ''],
  ],
  commands: {
    list: {
      words: '',
      wordCount: [0, 0],
      summary: 'list groups with their consumer lag',
      options: {},
      async run(client, _, { complain }) {
        const { groups, gaps } = await knownGroups(client)
        for (const gap of gaps) complain(`ottla: groups may be missing: ${gap}`)
        const lags = await groupLags(client, groups)
        const list = table(
          ['group', 'type', 'state', 'lag'],
          groups.map(({ groupId, type, state }) => [
            ...[groupId, type.toLowerCase(), state],
            lags.get(groupId),
          ]),
          gaps.length === 0 ? 'no groups' : 'no group is known',
        )
        return { ...list, isFailure: gaps.length > 0 }
      },
    },
    describe: {
      words: 'GROUP…',
      wordCount: [1, Infinity],
      summary: 'show members, offsets and consumer lag of groups',
      options: partialOption,
      async run(client, options, context) {
        // Without any broker, there is nothing to show.
        await client.withRetries(() => client.anyBroker())
        const outputs = await Promise.all(
          options.words.map((id) => description(client, options, context, id)),
        )
        return all(outputs, 'no groups')
      },
    },
    seek: {
      words: 'GROUP',
      wordCount: [1, 1],
      summary: 'set the offsets of a group without members',
      options: {
        to: {
          argument: 'WHERE',
          doc: `start, end, an offset, or a time: ${TIME_FORMS}`,
        },
        by: { argument: 'N', doc: 'move forward by N records, or back by -N' },
        topic: {
          short: 't',
          argument: 'TOPIC',
          doc: 'a topic (default: all with committed offsets); repeatable',
        },
        partition: { short: 'p', argument: 'N,…', doc: 'only these partitions of the topic' },
        'dry-run': { doc: 'only show the new offsets, and how many records they skip or repeat' },
      },
      async run(client, options, context) {
        const [groupId = ''] = options.words
        const destination = destinationOf(options, context)
        const partitions = await chosenPartitions(client, groupId, options)
        const positions = await plannedOffsets(client, partitions, destination, () =>
          committedOffsets(client, groupId),
        ).catch((error: unknown) => {
          throw error instanceof RangeError ? new ToolFailure(error.message) : error
        })
        if (options.has('dry-run')) return preview(client, groupId, positions)
        await requireEmpty(client, groupId)
        await commitOffsets(client, { groupId }, positions)
        return table(
          ['topic', 'partition', 'offset'],
          inOrder(positions).map(({ topic, partition, offset }) => [topic, partition, offset]),
          'no partitions',
        )
      },
    },
    delete: {
      words: 'GROUP…',
      wordCount: [1, Infinity],
      summary: 'delete groups without members',
      options: {},
      async run(client, options) {
        const results = [...(await deleteGroups(client, options.words))]
        const failures = results.flatMap(([id, brokerError]) =>
          brokerError === undefined ? [] : [`${id}: ${brokerError.message}`],
        )
        if (failures.length > 0) throw new ToolFailure(`cannot delete ${failures.join('; ')}`)
        return done(`deleted ${options.words.join(', ')}`, { deleted: options.words })
      },
    },
  },
}

async function description(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
  groupId: string,
): Promise<Output> {
  const { complain } = context
  const unknown = (what: string) => (error: unknown) =>
    void complain(`ottla: cannot read the ${what} of ${groupId}: ${asOutage(error).message}`)
  const [group] = (await describeAnyGroups(client, [groupId]).catch(unknown('state'))) ?? []
  const progress = group && (await wholeProgress(client, group).catch(unknown('offsets')))
  const { partitions = [] } = progress ?? {}
  const open = partitions.filter(({ endOffset }) => endOffset === undefined).map(partitionKey)
  if (open.length > 0) complain(`ottla: no leader tells the end of ${someNames(open)}`)
  const problem = firstProblem(partitions)
  const output = sections({
    group: facts(groupId, [
      ['state', group?.state],
      ['assignor', group?.assignor],
      ['members', group?.members.length],
      ['lag', totalLag(partitions) ?? null],
      ...(problem === undefined ? [] : [['problem', problem] as const]),
    ]),
    partitions:
      progress === undefined
        ? done('its offsets are unknown', null)
        : table(
            ['topic', 'partition', 'offset', 'end offset', 'lag', 'client', 'host'],
            partitions.map(({ topic, partition, committed, endOffset, lag, members }) => [
              ...[topic, partition, committed?.offset, endOffset, lag],
              members.map(({ clientId }) => clientId).join(', ') || null,
              members.map(({ host }) => host.replace(/^\//, '')).join(', ') || null,
            ]),
            'no committed offsets',
          ),
  })
  if (progress === undefined) return { ...output, isFailure: true }
  return failingIf(open.length > 0, output, options, context)
}

async function preview(client: KafkaClient, groupId: string, positions: readonly Position[]) {
  const moves = await movesTo(client, positions, await committedOffsets(client, groupId))
  return table(
    ['topic', 'partition', 'offset', 'skips', 'repeats'],
    inOrder(moves).map(({ topic, partition, offset, distance }) => [
      ...[topic, partition, offset],
      ...[distance, -distance].map((records) => Math.max(0, records)),
    ]),
    'no partitions',
  )
}

async function requireEmpty(client: KafkaClient, groupId: string): Promise<void> {
  const [listed] = (await listGroups(client)).filter((each) => each.groupId === groupId)
  if (listed === undefined) return
  const [described] = await describeAnyGroups(client, [groupId])
  const count = described?.members.length ?? 0
  if (count === 0) return
  const sink = described && sinkIn(described)
  const remedy = sink === undefined ? 'stop them first' : `pause the connector ${sink} first`
  throw new ToolFailure(`${groupId} has ${count} ${count === 1 ? 'member' : 'members'}: ${remedy}`)
}

async function chosenPartitions(
  client: KafkaClient,
  groupId: string,
  options: ParsedOptions,
): Promise<readonly TopicPartition[]> {
  const numbers = partitionNumbers(options.all('partition'))
  const partitions = await partitionsFor(client, groupId, options)
  if (numbers === undefined) return partitions
  const topics = [...new Set(partitions.map(({ topic }) => topic))]
  if (topics.length > 1 && !options.has('topic')) {
    throw new UsageError(`--partition needs --topic, since ${groupId} reads ${someNames(topics)}`)
  }
  return topics.flatMap((topic) => numbers.map((partition) => ({ topic, partition })))
}

async function partitionsFor(
  client: KafkaClient,
  groupId: string,
  options: ParsedOptions,
): Promise<readonly TopicPartition[]> {
  if (options.has('topic')) return partitionsOf(client, options.all('topic'))
  const committed = await committedOffsets(client, groupId)
  if (committed.length === 0) {
    throw new ToolFailure(`group ${groupId} has no committed offsets; name topics with --topic`)
  }
  // Only an offset that exists can be shifted.
  if (options.has('by')) return committed
  return partitionsOf(client, [...new Set(committed.map(({ topic }) => topic))])
}

async function partitionsOf(client: KafkaClient, topics: readonly string[]) {
  return (await describeTopics(client, topics)).flatMap(({ name, partitions }) =>
    partitions.map(({ partition }) => ({ topic: name, partition })),
  )
}

function destinationOf(options: ParsedOptions, { world: { clock } }: ToolContext): Destination {
  if (oneOf(options, ['to', 'by']) === 'by') {
    return { shiftBy: options.number('by', Number.NEGATIVE_INFINITY) ?? 0 }
  }
  const word = options.required('to')
  if (word === 'start' || word === 'earliest') return 'earliest'
  if (word === 'end' || word === 'latest') return 'latest'
  if (/^\d+$/.test(word)) return { offset: Number(word) }
  const timeMs = timeOf(word, clock.now())
  if (timeMs !== undefined) return { timeMs }
  throw new UsageError(`--to must be start, end, an offset or a time such as 10m, not "${word}"`)
}
