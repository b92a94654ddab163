import { ErrorCode } from '#protocol'
import { countWithNoun } from '../../../base/plural.ts'
import { hasCode } from '../../../client/broker-error.ts'
import { type Election, electLeaders } from '../../../client/elections.ts'
import { partitionKey, type TopicPartition } from '../../../client/topic-partition.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { partitionsInFile } from '../json-file.ts'
import { ToolFailure } from '../tool-failure.ts'
import { javaText } from './exceptions.ts'
import { chosenOption, connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    'command-config': {
      argument: 'FILE',
      aliases: ['admin.config'],
      doc: 'client properties',
    },
    'election-type': {
      argument: 'TYPE',
      doc: 'preferred: the first replica; unclean: any replica if there is no leader, which may lose records',
    },
    topic: { argument: 'NAME', doc: 'with --partition' },
    partition: { argument: 'N', doc: 'with --topic' },
    'path-to-json-file': {
      argument: 'FILE',
      doc: '{"partitions": [{"topic": "t", "partition": 0}]}',
    },
    'all-topic-partitions': { doc: 'all partitions that need an election' },
  },
  className: 'org.apache.kafka.tools.LeaderElectionCommand',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const type = options.required('election-type').toLowerCase()
    if (type !== 'preferred' && type !== 'unclean') {
      throw new UsageError('--election-type must be preferred or unclean')
    }
    const partitions = partitionsOf(options, context)
    const client = await connect(options, context)
    const elections = await electLeaders(client, type, partitions).catch((error: unknown) => {
      const isRefused = hasCode(error, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
      if (!isRefused) throw error
      const reason =
        'You are not authorized to elect leaders. That needs the right Alter on the cluster.'
      // Java's tool prints the reason on both outputs, too.
      context.print(reason)
      throw new ToolFailure(reason)
    })
    const isNoop = ({ refusal }: Election) => refusal?.code === ErrorCode.ELECTION_NOT_NEEDED
    const elected = elections.filter(({ refusal }) => refusal === undefined)
    const idle = elections.filter(isNoop)
    const failed = elections.filter((each) => each.refusal !== undefined && !isNoop(each))
    const kind = type.toUpperCase()
    if (elected.length > 0) {
      const names = named(elected)
      context.print(ToolPhrase.elected(kind, names))
    }
    if (idle.length > 0 && partitions !== undefined) {
      context.print(ToolPhrase.alreadyElected(named(idle)))
    }
    for (const each of failed) {
      const why = each.refusal === undefined ? '' : javaText(each.refusal)
      context.print(ToolPhrase.notElected(kind, named([each]), why))
    }
    if (failed.length > 0) {
      throw new ToolFailure(`The election failed for ${countWithNoun(failed.length, 'partition')}.`)
    }
  },
}

function partitionsOf(options: ParsedOptions, context: ToolContext): TopicPartition[] | undefined {
  chosenOption(options, ['topic', 'path-to-json-file', 'all-topic-partitions'])
  const file = options.one('path-to-json-file')
  if (file !== undefined) return partitionsInFile(context, file)
  const topic = options.one('topic')
  if (topic === undefined) return undefined
  return [{ topic, partition: options.requiredNumber('partition') }]
}

function named(partitions: readonly TopicPartition[]): string {
  return partitions.map(partitionKey).join(', ')
}
