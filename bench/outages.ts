// The row `crowd-outages` of `npm run bench:kafka`.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { goProgram } from '../compat-tests/runner/toolchains.ts'
import { until } from '../compat-tests/servers/until.ts'
import type { KafkaClient } from '../src/client/kafka-client.ts'
import type { Cluster } from './contenders.ts'
import { areServed, createTopics, LIMIT_MS, topicNames } from './crowd.ts'
import { pause } from './measuring.ts'

const PREFIX = 'written-'
const TOPIC_PARTITIONS = 50
/** The producer writes to each partition in this span. */
const SETTLE_MS = 6_000

/** Resolves to the longest waits of a producer that writes to all partitions, by their titles. */
export async function longestWaits(cluster: Cluster, client: KafkaClient, wanted: number) {
  const topics = topicNames(PREFIX, Math.ceil(wanted / TOPIC_PARTITIONS))
  const partitions = topics.length * TOPIC_PARTITIONS
  await createTopics(client, topics, TOPIC_PARTITIONS)
  const program = goProgram('bench', '../bench/clients/franz-go')
  const producer = spawn(
    program,
    ['steady', cluster.address, PREFIX, '0', '0', '-recordBytes=100'],
    {
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  )
  producer.stdin.on('error', () => producer.stdin.destroy())
  const lines = createInterface(producer.stdout)[Symbol.asyncIterator]()
  const longestWait = async () => {
    await pause(SETTLE_MS)
    producer.stdin.write('\n')
    const line = await lines.next()
    if (line.done) throw new Error('the producer has failed')
    return Number(line.value)
  }
  const isWhole = async () =>
    (await client.nodes()).length === cluster.nodes.length && areServed(client, topics)
  /** The wait in the return of a node counts for no outage. */
  const during = async (outage: () => Promise<unknown>, repair = async () => {}) => {
    await until('all is in sync', () => isWhole().catch(() => false), LIMIT_MS, 1_000)
    await longestWait()
    await outage()
    const seconds = await longestWait()
    await repair()
    return seconds
  }
  const [, stopped, killed] = cluster.nodes
  const restartAll = async () => {
    await Promise.all(cluster.nodes.map((node) => node.stop()))
    await Promise.all(cluster.nodes.map((node) => node.start()))
  }
  const title = (what: string) =>
    `longest wait with ${partitions.toLocaleString('en')} written partitions, ${what}, s`
  try {
    return {
      [title('no outage')]: await during(() => pause(SETTLE_MS)),
      [title('a clean stop')]: await during(
        () => stopped!.stop(),
        () => stopped!.start(),
      ),
      [title('a kill')]: await during(
        () => killed!.kill(),
        () => killed!.start(),
      ),
      [title('a restart of all nodes')]: await during(restartAll),
    }
  } finally {
    producer.kill()
  }
}
