import { readFileSync } from 'node:fs'
import type { Cluster } from './contenders.ts'
import type { Client, OrderClients, Sent } from './order-clients.ts'
import { evict } from './topic-files.ts'
import { countRecords, createTopic } from './topics.ts'

const topic = 'backlog'
/** About half a gigabyte for a turn of 10 s. */
const RECORDS_PER_SECOND = 150_000
/** It fills every batch, so that the batches do not depend on how fast a broker responds. */
const producer: Client = {
  library: 'librdkafka',
  load: 'produce',
  properties: { 'batch.size': '131072', 'linger.ms': '1000' },
}
const consumer: Client = { library: 'librdkafka', load: 'replay', properties: {} }

export interface Replay {
  readonly rate: number
  /** That of Fetch requests, in the worst pass. */
  readonly p99Ms: number
  readonly bytes: number
  readonly cpuSeconds: number
  /** What the broker has read from the disk meanwhile, by the kernel's count. */
  readonly diskBytes: number
}

/**
 * Writes a backlog. Returns a function that reads it over and over for `seconds`, and drops it from
 * the page cache before each pass.
 */
export async function coldConsumer(
  cluster: Cluster,
  clients: OrderClients,
  seconds: number,
): Promise<() => Promise<Replay>> {
  const target = { address: cluster.address, topic, maxRecords: seconds * RECORDS_PER_SECOND }
  createTopic(cluster, topic, 12)
  await countRecords(cluster, topic)
  await clients.send(producer, { ...target, seconds: 600 })
  return async () => {
    const passes: Sent[] = []
    const diskBytesBefore = diskBytesOf(cluster)
    const endMs = performance.now() + seconds * 1000
    do {
      evict(cluster, topic)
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
}

function diskBytesOf({ nodes }: Cluster): number {
  const counts = nodes.map(({ pid }) => readFileSync(`/proc/${pid}/io`, 'utf8'))
  return counts.reduce((sum, text) => sum + Number(/read_bytes: (\d+)/.exec(text)![1]), 0)
}
