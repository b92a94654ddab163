import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import kafkajs, { type KafkaJSError } from 'kafkajs'
import type { Settings } from '../compat-tests/servers/server.ts'
import { until } from '../compat-tests/servers/until.ts'
import { pause } from './measuring.ts'

const RETRY_MS = 200
const main = fileURLToPath(new URL('../dist/main.js', import.meta.url))

interface Broker {
  /** Addresses of all nodes, separated by commas. */
  readonly address: string
}

export function createTopic(
  { address }: Broker,
  topic: string,
  partitions: number,
  config: Settings = {},
): void {
  const options = Object.entries(config).flatMap(([key, value]) => ['--config', `${key}=${value}`])
  topicCommand(['create', topic, '-p', `${partitions}`, ...options, '-b', address])
}

export function deleteTopic({ address }: Broker, topic: string): void {
  topicCommand(['delete', topic, '-b', address])
}

/** Returns the number of records by the partitions' offsets. Waits until all have a leader. */
export function countRecords({ address }: Broker, topic: string): Promise<number> {
  return until(`the offsets of ${topic} on ${address}`, async () => {
    // A new client for each attempt, since kafkajs would keep asking the leaders that it remembers.
    const brokers = address.split(',')
    const admin = new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING }).admin()
    try {
      await admin.connect()
      const partitions = await admin.fetchTopicOffsets(topic)
      return partitions.reduce((sum, { low, high }) => sum + Number(high) - Number(low), 0)
    } catch (error) {
      const { retriable, name } = error as KafkaJSError
      if (!retriable && name !== 'KafkaJSNumberOfRetriesExceeded') throw error
      await pause(RETRY_MS)
      return undefined
    } finally {
      await admin.disconnect()
    }
  })
}

function topicCommand(args: readonly string[]): void {
  execFileSync(process.execPath, [main, 'topic', ...args], { stdio: ['ignore', 'ignore', 'pipe'] })
}
