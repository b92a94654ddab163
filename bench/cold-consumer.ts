import { readFileSync } from 'node:fs'
import type { Cluster } from './contenders.ts'
import type { History } from './kafka-rows.ts'
import type { Beside } from './kafka-table.ts'
import type { Client, OrderClients, Sent, Target } from './order-clients.ts'
import { evict } from './topic-files.ts'

/** About half a gigabyte for a turn of 10 s. */
export const backlog: History = {
  topic: 'backlog',
  records: 150_000,
  // It fills every batch, so that the batches do not depend on how fast a broker responds.
  writer: {
    library: 'librdkafka',
    load: 'produce',
    properties: { 'batch.size': '131072', 'linger.ms': '1000' },
  },
}
const consumer: Client = { library: 'librdkafka', load: 'replay', properties: {} }

/**
 * Reads a topic over and over, and drops it from the page cache before each pass. The p99 is that
 * of Fetch requests, in the worst pass.
 */
export async function readCold(
  cluster: Cluster,
  clients: OrderClients,
  target: Target,
): Promise<Beside> {
  const passes: Sent[] = []
  const diskBytesBefore = diskBytesOf(cluster)
  const endMs = performance.now() + target.seconds * 1000
  do {
    evict(cluster, target.topic)
    const left = (endMs - performance.now()) / 1000
    passes.push(await clients.send(consumer, { ...target, seconds: left }))
  } while (performance.now() < endMs)
  const sum = (figure: keyof Sent) => passes.reduce((total, pass) => total + pass[figure]!, 0)
  if (sum('records') === 0) throw new Error('the cold consumer got no record')
  return {
    rate: sum('records') / sum('seconds'),
    p99Ms: Math.max(...passes.map(({ p99Ms }) => p99Ms)),
    bytes: sum('bytes'),
    cpuSeconds: sum('cpuSeconds'),
    diskBytes: diskBytesOf(cluster) - diskBytesBefore,
  }
}

function diskBytesOf({ nodes }: Cluster): number {
  const counts = nodes.map(({ pid }) => readFileSync(`/proc/${pid}/io`, 'utf8'))
  return counts.reduce((sum, text) => sum + Number(/read_bytes: (\d+)/.exec(text)![1]), 0)
}
