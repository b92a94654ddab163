import { startCluster } from '../compat-tests/servers/cluster.ts'
import type { Settings } from '../compat-tests/servers/server.ts'
import { warmPageCache } from './measuring.ts'
import { generate } from './processes.ts'
import { createTopic, deleteTopic } from './topics.ts'

/** One of the two compared brokers or clusters. */
export interface Rival {
  readonly name: 'ottla' | 'kafka'
  /** Host of the first node. */
  readonly host: string
  readonly port: number
  /** Addresses of all nodes, for clients. */
  readonly address: string
  /** TLS addresses, if the settings contain certificates. */
  readonly tlsAddress: string
  readonly pids: readonly number[]
  stop(): Promise<unknown>
}

/** Neither broker syncs before it answers, and deleted data leaves the page cache soon. */
const settings: Settings = { 'log.segment.delete.delay.ms': '1000' }

export async function startRival(
  name: Rival['name'],
  nodes = 1,
  extra: Settings = {},
): Promise<Rival> {
  const policy: Settings = name === 'ottla' ? { 'ottla.flush.policy': 'os' } : {}
  const cluster = await startCluster({ ...settings, ...policy, ...extra }, { kind: name, nodes })
  const { address } = cluster
  const [host, port] = address.split(',')[0]!.split(':')
  return {
    name,
    host: host!,
    port: Number(port),
    address,
    tlsAddress: cluster.nodes.map(({ tlsAddress }) => tlsAddress).join(','),
    pids: cluster.nodes.map(({ process }) => process.pid),
    stop: () => cluster.dispose(),
  }
}

/** Starts both brokers, which take turns during the whole benchmark. */
export async function startRivals(nodes = 1, extra: Settings = {}): Promise<[Rival, Rival]> {
  const kafka = await startRival('kafka', nodes, extra)
  try {
    return [kafka, await startRival('ottla', nodes, extra)]
  } catch (error) {
    await kafka.stop()
    throw error
  }
}

/**
 * Writes identical batches to both brokers, with equal numbers per partition: the batches that a
 * client's producer builds depend on how fast its broker answers. Writes a fifth more than is read,
 * so that consumers never wait at the end.
 */
export async function fill(
  broker: Rival,
  data: { topic: string; partitions: number; recordBytes: number; megabytes: number },
): Promise<void> {
  const { topic, partitions, recordBytes, megabytes } = data
  const { host, port } = broker
  createTopic(broker, topic, partitions)
  const records = Math.floor(128_000 / recordBytes)
  const load = { records, recordBytes, acks: 1, megabytes: (1.2 * megabytes) / partitions }
  await generate({ ...load, kind: 'fill', host, port, pid: 0, topic, partitions, warm: true })
}

/** Produces into a new topic and deletes it afterwards. */
export async function intoFreshTopic(
  broker: Rival,
  partitions: number,
  megabytes: number,
  produce: (topic: string) => Promise<number>,
): Promise<number> {
  const topic = `written-${Date.now()}`
  createTopic(broker, topic, partitions)
  warmPageCache(1.2 * megabytes)
  const rate = await produce(topic)
  deleteTopic(broker, topic)
  return rate
}
