import { OffsetTime } from '../../../client/offsets.ts'
import { knownOffsets } from '../../../client/partial-reads.ts'
import { partitionKey, type TopicPartition } from '../../../client/topic-partition.ts'
import { listTopics } from '../../../client/topics.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { ToolFailure } from '../tool-failure.ts'
import { javaText } from './exceptions.ts'
import { wordsOf } from './group-actions.ts'
import { connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'
import { topicFilter } from './topic-filter.ts'

const TIMES: ReadonlyMap<string, number> = new Map([
  ['latest', OffsetTime.latest],
  ['earliest', OffsetTime.earliest],
  ['max-timestamp', OffsetTime.maxTimestamp],
  ['earliest-local', OffsetTime.earliestLocal],
  ['latest-tiered', OffsetTime.latestTiered],
])

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    topic: { argument: 'REGEX', doc: 'only these topics' },
    partitions: { argument: 'N,…', doc: 'only these partitions' },
    'topic-partitions': {
      argument: 'REGEX:N,…',
      doc: 'only these; N can also be FROM-TO (excluding TO), FROM- or -TO',
    },
    time: {
      argument: 'TIME',
      doc: 'latest (-1), earliest (-2), max-timestamp (-3), or milliseconds since 1970 (default: latest)',
    },
    'exclude-internal-topics': { doc: 'omit internal topics' },
  },
  className: 'org.apache.kafka.tools.GetOffsetShell',
  failure: { prefix: ToolPhrase.offsetsFailed, to: 'error' },
  async run(options, context) {
    const time = timeOf(options.one('time') ?? 'latest')
    const isMeant = filterOf(options)
    const client = await connect(options, context)
    const partitions = (await listTopics(client))
      .filter(({ isInternal }) => !(isInternal && options.has('exclude-internal-topics')))
      .flatMap(({ name: topic, partitionCount }) =>
        Array.from({ length: partitionCount }, (_, partition) => ({ topic, partition })),
      )
      .filter(isMeant)
    if (partitions.length === 0) {
      throw new ToolFailure(ToolPhrase.noPartitionMatches)
    }
    const retryMs = client.settings.timeoutMs
    const { offsets, failures } = await knownOffsets(client, partitions, time, { retryMs })
    for (const [key, error] of failures)
      context.complain(ToolPhrase.offsetSkipped(key, javaText(error)))
    partitions.sort((left, right) => (partitionKey(left) < partitionKey(right) ? -1 : 1))
    for (const each of partitions) {
      const offset = offsets.get(partitionKey(each)) ?? -1
      if (offset >= 0) context.print(`${each.topic}:${each.partition}:${offset}`)
    }
  },
}

function timeOf(text: string): number {
  const time = TIMES.get(text) ?? (/^-?\d{1,15}$/.test(text) ? Number(text) : undefined)
  if (time !== undefined) return time
  throw new ToolFailure(
    `--time must be milliseconds since 1970, or one of ${[...TIMES.keys()].join(', ')}, not "${text}".`,
  )
}

type Filter = (partition: TopicPartition) => boolean

function filterOf(options: ParsedOptions): Filter {
  const rules = options.one('topic-partitions')
  if (rules === undefined) {
    const topic = options.one('topic')
    const isTopic = topic === undefined ? () => true : topicFilter(topic)
    const numbers = wordsOf(options.one('partitions')).map(Number)
    return ({ topic: name, partition }) =>
      isTopic(name) && (numbers.length === 0 || numbers.includes(partition))
  }
  if (options.has('topic') || options.has('partitions')) {
    throw new ToolFailure(
      '--topic-partitions names both topics and partitions. Remove --topic and --partitions.',
    )
  }
  const filters = rules.split(',').map(ruleOf)
  return (partition) => filters.some((isMeant) => isMeant(partition))
}

function ruleOf(text: string): Filter {
  const match = /^([^:,]*)(?::(\d*)(?:(-)(\d*))?)?$/.exec(text)
  if (match === null) throw new UsageError(`"${text}" is not of the form REGEX:PARTITIONS`)
  const [, name = '', from = '', dash = '', to = ''] = match
  const isTopic = name === '' ? () => true : topicFilter(name)
  const first = from === '' ? 0 : Number(from)
  const end = dash === '' ? (from === '' ? Infinity : first + 1) : to === '' ? Infinity : Number(to)
  return ({ topic, partition }) => isTopic(topic) && partition >= first && partition < end
}
