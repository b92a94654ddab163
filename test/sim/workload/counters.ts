import { TRANSACTIONS_TOPIC } from '../../../src/config/internal-topics.ts'
import type { Partition } from '../client.ts'
import type { Cast } from './cast.ts'
import { Raiser } from './raiser.ts'
import { Reader } from './reader.ts'

const PARTITIONS: readonly Partition[] = [
  { topic: 'counters', index: 0 },
  { topic: 'counters', index: 1 },
]
/** The number of partitions of each topic. The second is compacted all the time. */
const TOPICS = { counters: 2, balances: 1 }
const INDEXED = { 'ottla.key.index': 'true', 'segment.bytes': '1500' }
const COMPACTED = {
  'cleanup.policy': 'compact',
  'min.cleanable.dirty.ratio': '0',
  'remote.storage.enable': 'false',
}

/** Writers that raise the same few counters with conditional appends. */
export const counters: Cast = {
  partitions: PARTITIONS,
  trimmed: [],
  // No release lets a client set `ottla.key.index`.
  releases: [],
  coordinators: [{ topic: TRANSACTIONS_TOPIC, index: 0 }],
  settings: {
    // A declared loss, or a forgotten producer, could turn the retry of a success into a conflict.
    'ottla.flush.policy': 'sync',
    'producer.id.expiration.ms': '86400000',
    'ottla.producer.ids.max': '1000000',
    'ottla.producer.ids.per.partition.max': '100000',
    'log.cleaner.backoff.ms': '500',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500',
    'transaction.state.log.num.partitions': '1',
    'offsets.topic.num.partitions': '1',
  },

  async prepare(scene) {
    const client = scene.client('setup', scene.world.random.fork())
    const listed = (configs: Record<string, string>) =>
      Object.entries(configs).map(([name, value]) => ({ name, value }))
    await client.createTopic('counters', TOPICS.counters, listed(INDEXED))
    await client.createTopic('balances', TOPICS.balances, listed({ ...INDEXED, ...COMPACTED }))
    client.close()
  },

  work(scene) {
    const raiser = (name: string) => new Raiser(scene, scene.world.random.fork(), name, TOPICS)
    return Promise.all([
      ...['a', 'b', 'c'].map((name) => raiser(`exact-${name}`).run('idempotent')),
      raiser('plain').run('plain'),
      raiser('transactor').run('transactional'),
      raiser('noise').makeNoise(),
    ])
  },

  async readAll(scene) {
    for (const isolation of ['committed', 'uncommitted'] as const) {
      const last = new Reader(scene, scene.world.random.fork(), `last ${isolation}`, isolation)
      await Promise.all(PARTITIONS.map((partition) => last.readAll(partition)))
    }
    await new Raiser(scene, scene.world.random.fork(), 'last', TOPICS).readAll()
  },

  coordinatorPartitions: () => 2,
}
