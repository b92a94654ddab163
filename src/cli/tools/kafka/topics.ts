import { ErrorCode } from '#protocol'
import { hasCode } from '../../../client/broker-error.ts'
import {
  type ConfigEntry,
  ConfigSource,
  describeConfigs,
  ResourceType,
} from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { listReassignments, type Reassignment } from '../../../client/reassignments.ts'
import {
  createPartitions,
  createTopic,
  deleteTopics,
  describeTopics,
  listTopics,
  type PartitionDescription,
  type TopicDescription,
  type TopicListing,
} from '../../../client/topics.ts'
import { ownTopic } from '../../../config/own-topics.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { registrySettings } from '../schemas/registry-settings.ts'
import { ToolFailure } from '../tool-failure.ts'
import {
  type Action,
  chosenOption,
  connect,
  connectionOptions,
  type KafkaTool,
  refuseTogether,
} from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'
import { isAimedAt, topicFilter } from './topic-filter.ts'

const topicOptions = {
  ...connectionOptions,
  list: { doc: 'list all topics' },
  create: { doc: 'create a topic' },
  describe: { doc: 'describe topics and their partitions' },
  alter: { doc: 'add partitions (use kafka-configs for configurations)' },
  delete: { doc: 'delete topics' },
  topic: { argument: 'NAME', doc: 'the topic; a regular expression except with --create' },
  'topic-id': { argument: 'ID', doc: 'the topic to describe, by its id' },
  partitions: { argument: 'N', doc: 'the new number of partitions' },
  'replication-factor': { argument: 'N', doc: 'replication factor' },
  'replica-assignment': {
    argument: 'B1:B2,B1:B3,…',
    doc: 'replicas of each partition, instead of the two counts',
  },
  config: { argument: 'KEY=VALUE', doc: 'configuration of the new topic; repeatable' },
  'if-not-exists': { doc: 'do not fail if the topic exists' },
  'if-exists': { doc: 'do not fail if the topic does not exist' },
  'exclude-internal': { doc: 'omit internal topics, and those of services' },
  'under-replicated-partitions': { doc: 'describe only under-replicated partitions' },
  'unavailable-partitions': { doc: 'describe only partitions without a leader' },
  'under-min-isr-partitions': {
    doc: 'describe only partitions with fewer in-sync replicas than min.insync.replicas',
  },
  'at-min-isr-partitions': {
    doc: 'describe only partitions with exactly min.insync.replicas in-sync replicas',
  },
  'topics-with-overrides': { doc: 'describe only topics with configurations of their own' },
  'partition-size-limit-per-response': {
    argument: 'N',
    doc: 'maximum number of partitions per response',
  },
  'delete-config': { argument: 'KEY', doc: 'accepted, without effect; use kafka-configs' },
} as const satisfies OptionTable

const ACTIONS = ['create', 'list', 'alter', 'describe', 'delete'] as const

export const command: KafkaTool = {
  options: topicOptions,
  className: 'org.apache.kafka.tools.TopicCommand',
  failure: { prefix: ToolPhrase.commandFailed('topic'), to: 'output' },
  async run(options, context) {
    const action = chosenOption(options, ACTIONS)
    if (action !== 'list' && action !== 'describe') options.required('topic')
    if (action === 'alter') options.required('partitions')
    refuseTogether(options, [['config', 'alter']])
    const client = await connect(options, context)
    await actionOf[action](client, options, context)
  },
}

const actionOf: Readonly<Record<(typeof ACTIONS)[number], Action>> = {
  async list(client, options, context) {
    const names = (await chosen(client, options, context)).map(({ name }) => name)
    context.print(names.join('\n'))
  },

  async create(client, options, context) {
    const name = options.required('topic')
    if (/[._]/.test(name)) context.print(ToolPhrase.namesCollide)
    try {
      await createTopic(client, {
        name,
        partitionCount: options.number('partitions', 1),
        replicationFactor: options.number('replication-factor', 1),
        ...assignmentOf(options),
        configs: new Map(options.all('config').map(configOf)),
      })
      context.print(ToolPhrase.topicCreated(name))
    } catch (error) {
      const exists = hasCode(error, ErrorCode.TOPIC_ALREADY_EXISTS)
      if (!exists || !options.has('if-not-exists')) throw error
    }
  },

  async alter(client, options, context) {
    const partitionCount = options.number('partitions', 1) ?? 1
    const { assignment } = assignmentOf(options)
    const topics = (await chosen(client, options, context)).map(
      ({ name, partitionCount: existing }) => ({
        name,
        partitionCount,
        // The option lists the replicas of all partitions, but the request only those of new ones.
        ...(assignment === undefined ? {} : { assignment: assignment.slice(existing) }),
      }),
    )
    if (topics.length > 0) await createPartitions(client, topics)
  },

  async delete(client, options, context) {
    const topics = await chosen(client, options, context)
    await deleteTopics(
      client,
      topics.map(({ name }) => name),
    )
  },

  async describe(client, options, context) {
    const names = (await chosen(client, options, context)).map(({ name }) => name)
    const limit = options.number('partition-size-limit-per-response', 1)
    const topics = await describeTopics(client, names, limit)
    const resources = names.map((name) => ({ type: ResourceType.topic, name }))
    const configs = await describeConfigs(client, resources)
    const reassignments = names.length === 0 ? [] : await visibleReassignments(client)
    const living = new Set((await client.nodes()).map(({ id }) => id))
    for (const [index, topic] of topics.entries()) {
      const own = reassignments.filter((each) => each.topic === topic.name)
      const lines = described(topic, configs[index] ?? [], own, { options, living })
      for (const line of lines) context.print(line)
    }
  },
}

/**
 * Lists the reassignments. As in Kafka, there are none if the user may not see them or the cluster
 * lacks the API.
 */
async function visibleReassignments(client: KafkaClient): Promise<readonly Reassignment[]> {
  try {
    return await listReassignments(client)
  } catch (error) {
    const mayNotAsk = hasCode(
      error,
      ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
      ErrorCode.UNSUPPORTED_VERSION,
    )
    if (mayNotAsk) return []
    throw error
  }
}

/** Returns the topics selected by the options. Throws if a requested topic does not exist. */
async function chosen(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<TopicListing[]> {
  const all = (await listTopics(client)).filter(
    ({ name, isInternal }) => !(isInternal && !ownTopic(name) && options.has('exclude-internal')),
  )
  const topicId = options.one('topic-id')
  const name = options.one('topic')
  const isMeant = name === undefined ? () => true : topicFilter(name)
  const found = all.filter((topic) =>
    topicId === undefined ? isMeant(topic.name) : topic.topicId === topicId,
  )
  const isOptional = options.has('if-exists') || options.has('list')
  const requested = topicId ?? name
  if (found.length === 0 && !isOptional && requested !== undefined) {
    const reason = ToolPhrase.topicMissing(topicId === undefined ? 'Topic' : 'TopicId', requested)
    throw new ToolFailure(reason, 'java.lang.IllegalArgumentException')
  }
  return topicId === undefined ? withoutServices(client, found, options, context) : found
}

/** Drops the services' topics, which a pattern written for Kafka must not change by accident. */
async function withoutServices(
  client: KafkaClient,
  topics: TopicListing[],
  options: ParsedOptions,
  context: ToolContext,
): Promise<TopicListing[]> {
  const isChange = options.has('delete') || options.has('alter')
  if (!isChange && !options.has('exclude-internal')) return topics
  const { topic: schemasTopic } = await registrySettings(client)
  const isSpared = ({ name }: TopicListing) =>
    ownTopic(name, schemasTopic) !== undefined && !isAimedAt(options.one('topic') ?? '', name)
  const spared = topics.filter(isSpared).map(({ name }) => name)
  if (spared.length > 0 && !options.has('exclude-internal')) {
    context.complain(
      `Left out, since services keep their state there: ${spared.join(', ')}. To include one, name it in full.`,
    )
  }
  return topics.filter((topic) => !isSpared(topic))
}

function assignmentOf(options: ParsedOptions): { assignment?: number[][] } {
  const text = options.one('replica-assignment')
  if (text === undefined || text === '') return {}
  const assignment = text.split(',').map((brokers) => brokers.split(':'))
  if (assignment.flat().some((id) => id.trim() === '' || !Number.isInteger(Number(id)))) {
    throw new UsageError(`--replica-assignment must be like 1:2,2:3, not "${text}"`)
  }
  return { assignment: assignment.map((ids) => ids.map(Number)) }
}

function configOf(text: string): [string, string] {
  const equals = text.indexOf('=')
  if (equals > 0) return [text.slice(0, equals).trim(), text.slice(equals + 1).trim()]
  throw new UsageError(`--config must be like retention.ms=60000, not "${text}".`)
}

const REPORTS = [
  'under-replicated-partitions',
  'unavailable-partitions',
  'under-min-isr-partitions',
  'at-min-isr-partitions',
] as const

function described(
  topic: TopicDescription,
  configs: readonly ConfigEntry[],
  reassignments: readonly Reassignment[],
  { options, living }: { readonly options: ParsedOptions; readonly living: ReadonlySet<number> },
): string[] {
  const reports = REPORTS.filter((report) => options.has(report))
  const overridden = configs.filter(({ configSource }) => configSource !== ConfigSource.default)
  const onlyOverrides = options.has('topics-with-overrides')
  const minIsr = Number(configs.find(({ name }) => name === 'min.insync.replicas')?.value ?? 1)
  const moving = new Map(reassignments.map((each) => [each.partition, each]))
  const lines: string[] = []
  if (reports.length === 0 && (!onlyOverrides || overridden.length > 0)) {
    lines.push(topicLine(topic, overridden, moving.get(0)))
  }
  if (onlyOverrides) return lines
  for (const partition of topic.partitions) {
    const reassignment = moving.get(partition.partition)
    const { leader, isr } = partition
    const troubles: Readonly<Record<(typeof REPORTS)[number], boolean>> = {
      'under-replicated-partitions': isr.length < replicationFactor(partition, reassignment),
      'unavailable-partitions': !living.has(leader),
      'under-min-isr-partitions': leader < 0 || isr.length < minIsr,
      'at-min-isr-partitions': isr.length === minIsr,
    }
    if (reports.length > 0 && !reports.some((report) => troubles[report])) continue
    lines.push(partitionLine(topic.name, partition, reassignment))
  }
  return lines
}

function topicLine(
  { name, topicId, partitions }: TopicDescription,
  overridden: readonly ConfigEntry[],
  reassignment: Reassignment | undefined,
): string {
  const [first] = partitions
  const copies = first === undefined ? 0 : replicationFactor(first, reassignment)
  return [
    `Topic: ${name}`,
    `TopicId: ${topicId}`,
    `PartitionCount: ${partitions.length}`,
    `ReplicationFactor: ${copies}`,
    `Configs: ${overridden.map((config) => `${config.name}=${config.value}`).join(',')}`,
  ].join('\t')
}

function partitionLine(
  topic: string,
  partition: PartitionDescription,
  reassignment: Reassignment | undefined,
): string {
  const { leader, replicas, isr, elr, lastKnownElr } = partition
  const moving =
    reassignment === undefined
      ? []
      : [
          `Adding Replicas: ${reassignment.addingReplicas.join(',')}`,
          `Removing Replicas: ${reassignment.removingReplicas.join(',')}`,
        ]
  return [
    `\tTopic: ${topic}`,
    `Partition: ${partition.partition}`,
    `Leader: ${leader < 0 ? 'none' : leader}`,
    `Replicas: ${replicas.join(',')}`,
    `Isr: ${isr.join(',')}`,
    ...moving,
    `Elr: ${elr?.join(',') ?? 'N/A'}`,
    `LastKnownElr: ${lastKnownElr?.join(',') ?? 'N/A'}`,
  ].join('\t')
}

/** Returns the replication factor, without the replicas that a reassignment is still adding. */
function replicationFactor(
  { replicas }: PartitionDescription,
  reassignment: Reassignment | undefined,
): number {
  if (reassignment === undefined) return replicas.length
  const changing = [...reassignment.addingReplicas, ...reassignment.removingReplicas]
  const isUnderWay = changing.some((id) => replicas.includes(id))
  return isUnderWay
    ? reassignment.replicas.length - reassignment.addingReplicas.length
    : replicas.length
}
