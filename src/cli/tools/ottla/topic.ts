import { ErrorCode } from '#protocol'
import { BrokerError, hasCode, throwIfError } from '../../../client/broker-error.ts'
import {
  alterConfigs,
  type ConfigChange,
  type ConfigEntry,
  ConfigSource,
  describeConfigs,
  ResourceType,
} from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { OffsetTime } from '../../../client/offsets.ts'
import { knownOffsets, orOutage } from '../../../client/partial-reads.ts'
import { deleteRecords } from '../../../client/records-deletion.ts'
import { startingPoints } from '../../../client/starting-points.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import {
  createPartitions,
  createTopic,
  deleteTopics,
  describeTopics,
  listTopics,
  type TopicDescription,
} from '../../../client/topics.ts'
import { ownTopic } from '../../../config/own-topics.ts'
import { withMilliseconds } from '../../../config/with-milliseconds.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { TIME_FORMS, timeOf } from '../moments.ts'
import { registrySettings } from '../schemas/registry-settings.ts'
import { ToolFailure } from '../tool-failure.ts'
import { type ClientCommand, pairsOf } from './command.ts'
import { failingIf, partialOption, someNames, tellGaps } from './gaps.ts'
import { all, done, facts, type Output, sections, table } from './output.ts'
import { hintAtPartitioner } from './partitioner-hint.ts'
import { analyze } from './topic-analyze.ts'

export const command: ClientCommand = {
  examples: [
    ['ottla topic create orders -p 6 -c retention.ms=1d', ''],
    ['ottla topic describe orders', 'partitions, leaders, offsets, configuration'],
    ['ottla topic analyze orders', 'sizes, fields, skew, possible savings'],
    ['ottla topic trim orders --before 7d', 'delete what is older than a week'],
    ['ottla topic list -o json', ''],
  ],
  commands: {
    list: {
      words: '[PATTERN]',
      wordCount: [0, 1],
      summary: 'list topics, or those whose names contain PATTERN',
      options: { internal: { short: 'i', doc: 'include internal topics, and those of services' } },
      async run(client, options) {
        const [pattern = ''] = options.words
        const { topic: schemasTopic } = await registrySettings(client)
        const topics = (await listTopics(client)).filter(
          ({ name, isInternal }) =>
            name.includes(pattern) &&
            (options.has('internal') || !(isInternal || ownTopic(name, schemasTopic))),
        )
        return table(
          ['name', 'partitions', 'replicas'],
          topics.map((each) => [each.name, each.partitionCount, each.replicationFactor]),
          'no topics',
        )
      },
    },
    create: {
      words: 'TOPIC…',
      wordCount: [1, Infinity],
      summary: 'create topics',
      options: {
        partitions: {
          short: 'p',
          argument: 'N',
          doc: "number of partitions (default: the cluster's)",
        },
        'replication-factor': {
          short: 'r',
          argument: 'N',
          doc: "replication factor (default: the cluster's)",
        },
        config: { short: 'c', argument: 'KEY=VALUE', doc: 'configuration; repeatable' },
        'if-not-exists': { doc: 'do not fail if the topic exists' },
      },
      async run(client, options, context) {
        const configs = withMilliseconds(pairsOf(options.all('config')))
        const partitionCount = options.number('partitions', 1)
        const replicationFactor = options.number('replication-factor', 1)
        const created: string[] = []
        for (const name of options.words) {
          try {
            await createTopic(client, { name, partitionCount, replicationFactor, configs })
            created.push(name)
          } catch (error) {
            const exists = hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)
            if (!exists || !options.has('if-not-exists')) throw about(name, error)
          }
        }
        if (created.length > 0 && partitionCount !== 1) hintAtPartitioner(context, configs)
        return done(created.length === 0 ? 'nothing to create' : `created ${created.join(', ')}`, {
          created,
        })
      },
    },
    describe: {
      words: 'TOPIC…',
      wordCount: [1, Infinity],
      summary: 'show partitions, leaders, offsets and configuration of topics',
      options: partialOption,
      async run(client, options, context) {
        const topics = await describeTopics(client, options.words)
        const configs = await describeConfigs(
          client,
          topics.map(({ name }) => ({ type: ResourceType.topic, name })),
        )
        const described = topics.map((each, at) =>
          description(client, options, context, each, configs[at] ?? []),
        )
        return all(await Promise.all(described), 'no topics')
      },
    },
    analyze,
    alter: {
      words: 'TOPIC',
      wordCount: [1, 1],
      summary: 'add partitions or change configuration',
      options: {
        partitions: { short: 'p', argument: 'N', doc: 'the new number of partitions' },
        config: { short: 'c', argument: 'KEY=VALUE', doc: 'set a configuration; repeatable' },
        'delete-config': {
          argument: 'KEY',
          doc: 'reset a configuration to its default; repeatable',
        },
      },
      async run(client, options) {
        const [name = ''] = options.words
        const changes = changesOf(options)
        const partitionCount = options.number('partitions', 1)
        if (changes.length === 0 && partitionCount === undefined) {
          throw new UsageError('expected --partitions, --config or --delete-config')
        }
        if (changes.length > 0) {
          await alterConfigs(client, { type: ResourceType.topic, name }, changes)
        }
        if (partitionCount !== undefined) await createPartitions(client, [{ name, partitionCount }])
        return done(`changed ${name}`)
      },
    },
    delete: {
      words: 'TOPIC…',
      wordCount: [1, Infinity],
      summary: 'delete topics and their records',
      options: { 'if-exists': { doc: 'do not fail if the topic does not exist' } },
      async run(client, options) {
        const existing = new Set((await listTopics(client)).map(({ name }) => name))
        const missing = options.words.find((name) => !existing.has(name))
        if (missing !== undefined && !options.has('if-exists')) {
          throw new ToolFailure(`there is no topic ${missing}`)
        }
        const deleted = options.words.filter((name) => existing.has(name))
        await deleteTopics(client, deleted)
        return done(deleted.length === 0 ? 'nothing to delete' : `deleted ${deleted.join(', ')}`, {
          deleted,
        })
      },
    },
    trim: {
      words: 'TOPIC',
      wordCount: [1, 1],
      summary: 'delete all records, or those before an offset or a time',
      options: {
        partition: { argument: 'N', doc: 'only in this partition' },
        before: {
          argument: 'WHERE',
          doc: `an offset, or a time: ${TIME_FORMS} (default: the end)`,
        },
      },
      async run(client, options, { world }) {
        const [name = ''] = options.words
        const before = limitOf(options.one('before') ?? 'end', world.clock.now())
        const only = options.number('partition')
        const [described] = await describeTopics(client, [name])
        const partitions = (described?.partitions ?? [])
          .filter(({ partition }) => only === undefined || partition === only)
          .map(({ partition }) => ({ topic: name, partition }))
        if (partitions.length === 0) throw new ToolFailure(`${name} has no partition ${only}`)
        const positions =
          'offset' in before
            ? partitions.map((each) => ({ ...each, ...before }))
            : await startingPoints(client, partitions, before)
        const results = await deleteRecords(client, positions)
        const failure = results.find(({ refusal }) => refusal !== undefined)
        if (failure?.refusal !== undefined) {
          throw about(`${name}, partition ${failure.partition}`, failure.refusal)
        }
        return table(
          ['partition', 'start offset'],
          results.map(({ partition, lowWatermark }) => [partition, lowWatermark]),
          'no partitions',
        )
      },
    },
  },
}

function limitOf(word: string, nowMs: number): { offset: number } | { timeMs: number } {
  if (word === 'end') return { offset: OffsetTime.latest }
  if (word === 'start') return { offset: 0 }
  if (/^\d{1,15}$/.test(word)) return { offset: Number(word) }
  const timeMs = timeOf(word, nowMs)
  if (timeMs !== undefined) return { timeMs }
  throw new UsageError(`--before must be an offset or a time such as 7d, not "${word}"`)
}

/** Adds the subject to the message of a failure, unless it is there. */
function about(what: string, error: unknown): unknown {
  const lacksSubject = error instanceof BrokerError && !error.message.includes(`'${what}'`)
  return lacksSubject ? new BrokerError(error.code, `${what}: ${error.message}`) : error
}

function changesOf(options: ParsedOptions): ConfigChange[] {
  return [
    ...[...withMilliseconds(pairsOf(options.all('config')))].map(([name, value]) => ({
      name,
      operation: 'set' as const,
      value,
    })),
    ...options.all('delete-config').map((name) => ({ name, operation: 'delete' as const })),
  ]
}

async function description(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
  topic: TopicDescription,
  configs: readonly ConfigEntry[],
): Promise<Output> {
  const { name, topicId, partitions } = topic
  const led = partitions.flatMap(({ partition, leader }) =>
    leader < 0 ? [] : { topic: name, partition },
  )
  const unanswered = new Map<string, Error>()
  const [starts, ends, backlogs] = await Promise.all([
    knownOffsets(client, led, OffsetTime.earliest),
    knownOffsets(client, led, OffsetTime.latest),
    backlogSection(client, topic, configs, unanswered),
  ])
  tellGaps(context, 'offsets are unknown in', new Map([...starts.failures, ...ends.failures]))
  tellGaps(context, 'backlogs are unknown on', unanswered)
  const leaderless = partitions
    .filter(({ leader }) => leader < 0)
    .map((it) => `${name}-${it.partition}`)
  if (leaderless.length > 0)
    context.complain(`ottla: there is no leader of ${someNames(leaderless)}`)
  const own = configs.filter(({ configSource }) => configSource === ConfigSource.dynamicTopic)
  const output = sections({
    topic: facts(name, [
      ['id', topicId],
      ['partitions', partitions.length],
      ['replicas', partitions[0]?.replicas.length ?? 0],
      ...own.map((config): [string, string | null] => [config.name, config.value]),
    ]),
    partitions: table(
      ['partition', 'leader', 'replicas', 'in sync', 'start offset', 'end offset'],
      partitions.map(({ partition, leader, replicas, isr }) => [
        partition,
        leader < 0 ? 'none' : leader,
        replicas.join(', '),
        isr.join(', '),
        ...[starts, ends].map(({ offsets }) =>
          offsets.get(partitionKey({ topic: name, partition })),
        ),
      ]),
      'no partitions',
    ),
    ...backlogs,
  })
  const gaps = leaderless.length + starts.failures.size + ends.failures.size + unanswered.size
  return failingIf(gaps > 0, output, options, context)
}

/**
 * The section of `ottla topic describe` on back-pressure; none for a topic without a limit. It adds
 * the leaders that do not answer to `failures`.
 */
async function backlogSection(
  client: KafkaClient,
  { name: topic, partitions }: TopicDescription,
  configs: readonly ConfigEntry[],
  failures: Map<string, Error>,
): Promise<{ backlogs?: Output }> {
  const valueOfKey = (key: string) => configs.find(({ name }) => name === key)?.value
  if (!valueOfKey('ottla.backlog.groups') || valueOfKey('ottla.backlog.max.bytes') === '-1')
    return {}
  const policy = valueOfKey('ottla.backlog.policy') ?? 'throttle'
  const leaders = new Set(partitions.map(({ leader }) => leader).filter((id) => id >= 0))
  const asking = [...leaders].map(async (id) => {
    const response = await orOutage(client, async () =>
      (await client.broker(id)).requestIn(0, 'OttlaDescribeBacklogs', { topic }),
    )
    if (response instanceof Error) failures.set(`broker ${id}`, response)
    else throwIfError(response)
    return response instanceof Error ? [] : response.backlogs
  })
  const answers = await Promise.all(asking)
  const rows = answers
    .flat()
    .sort((one, other) => one.partition - other.partition)
    .map(({ partition, groupId, offset, backlogBytes, maxBytes, heldMs }) => [
      partition,
      groupId,
      offset < 0 ? null : offset,
      backlogBytes < 0 ? null : backlogBytes,
      maxBytes,
      heldMs < 0 ? 'free' : policy === 'refuse' ? 'refused' : 'throttled',
      heldMs < 0 ? null : Math.round(heldMs / 1_000),
    ])
  const columns = ['partition', 'group', 'offset', 'backlog bytes', 'max bytes']
  return { backlogs: table([...columns, 'producers', 'held seconds'], rows, 'no backlog is known') }
}
