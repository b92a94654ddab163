import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import kafkajs from 'kafkajs'
import type { Settings } from '../compat-tests/servers/server.ts'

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
export async function countRecords({ address }: Broker, topic: string): Promise<number> {
  const admin = new kafkajs.Kafka({
    brokers: address.split(','),
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { initialRetryTime: 200, maxRetryTime: 1_000, retries: 60 },
  }).admin()
  await admin.connect()
  try {
    const partitions = await admin.fetchTopicOffsets(topic)
    return partitions.reduce((sum, { low, high }) => sum + Number(high) - Number(low), 0)
  } finally {
    await admin.disconnect()
  }
}

function topicCommand(args: readonly string[]): void {
  execFileSync(process.execPath, [main, 'topic', ...args], { stdio: ['ignore', 'ignore', 'pipe'] })
}
