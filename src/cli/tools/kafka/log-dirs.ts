import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import { describeLogDirs, type LogDirectory } from '../../../client/log-dirs.ts'
import { ToolFailure } from '../tool-failure.ts'
import { exceptionOf } from './exceptions.ts'
import { wordsOf } from './group-actions.ts'
import { connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    describe: { doc: 'accepted; this is what the tool does anyway' },
    'topic-list': { argument: 'NAME,…', doc: 'only these topics' },
    'broker-list': { argument: 'ID,…', doc: 'only these brokers' },
  },
  className: 'org.apache.kafka.tools.LogDirsCommand',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const client = await connect(options, context)
    const topics = new Set(wordsOf(options.one('topic-list')))
    const existing = (await client.withRetries(() => client.nodes())).map(({ id }) => id)
    const wanted = wordsOf(options.one('broker-list')).map(Number)
    const missing = wanted.filter((id) => !existing.includes(id))
    if (missing.length > 0) {
      throw new ToolFailure(
        `ERROR: The cluster has no running broker with the id ${missing.join(' or ')}. Choose from ${existing.join(', ')} for --broker-list.`,
      )
    }
    const ids = wanted.length === 0 ? existing : wanted
    context.print(ToolPhrase.directoriesAsked)
    const brokers = await describeLogDirs(client, ids)
    context.print(ToolPhrase.directoriesReceived(ids))
    context.print(
      JSON.stringify({
        brokers: brokers.map(({ brokerId, directories }) => ({
          broker: brokerId,
          logDirs: directories.map((directory) => shown(directory, topics)),
        })),
        version: 1,
      }),
    )
  },
}

function shown(directory: LogDirectory, wanted: ReadonlySet<string>) {
  const { errorCode, logDir, topics } = directory
  return {
    partitions: topics
      .filter(({ name }) => wanted.size === 0 || wanted.has(name))
      .flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, partitionSize, offsetLag, isFutureKey }) => ({
          partition: `${name}-${partitionIndex}`,
          size: partitionSize,
          offsetLag,
          isFuture: isFutureKey,
        })),
      ),
    error: errorCode === ErrorCode.NONE ? null : exceptionOf(new BrokerError(errorCode)),
    logDir,
  }
}
