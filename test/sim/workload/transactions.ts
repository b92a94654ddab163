import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../src/config/internal-topics.ts'
import type { Partition } from '../client.ts'
import { Bookkeeper } from './bookkeeper.ts'
import type { Cast } from './cast.ts'
import { COPIERS, Copier } from './copier.ts'
import { Reader } from './reader.ts'
import { Transactor } from './transactor.ts'

const SOURCES: readonly Partition[] = [
  { topic: 'source', index: 0 },
  { topic: 'source', index: 1 },
]
const TARGETS: readonly Partition[] = [
  { topic: 'target', index: 0 },
  { topic: 'target', index: 1 },
]
const PARTITIONS = [...SOURCES, ...TARGETS]
const OFFSETS_PARTITIONS = 2
const COORDINATOR_PARTITIONS = 2

/**
 * The transactional workload: producers, some of which share a transactional id, exactly-once
 * copiers, and readers of both isolation levels.
 */
export const transactions: Cast = {
  partitions: PARTITIONS,
  trimmed: [],
  coordinators: [0, 1].flatMap((index) => [
    { topic: TRANSACTIONS_TOPIC, index },
    { topic: OFFSETS_TOPIC, index },
  ]),
  settings: {
    // Transactions are not atomic across a declared loss, which may revert decisions of the
    // coordinator.
    'ottla.flush.policy': 'sync',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500',
    'transaction.state.log.num.partitions': String(COORDINATOR_PARTITIONS),
    'offsets.topic.num.partitions': String(OFFSETS_PARTITIONS),
  },

  async prepare(scene) {
    const client = scene.client('setup', scene.world.random.fork())
    await client.createTopic('source', 2)
    await client.createTopic('target', 2)
    client.close()
  },

  work(scene) {
    const random = () => scene.world.random.fork()
    const transactor = (name: string, transactionalId: string) =>
      new Transactor(scene, random(), name, transactionalId, SOURCES)
    const copiers = SOURCES.flatMap((source) =>
      ['a', 'b'].map((twin) => {
        const name = `copier-${source.index}${twin}`
        return new Copier(scene, random(), name, source, TARGETS).run()
      }),
    )
    return Promise.all([
      transactor('single', 'single').run(false),
      transactor('twin-a', 'twins').run(true),
      transactor('twin-b', 'twins').run(true),
      ...copiers,
      ...['deserter-a', 'deserter-b'].map(async (name) => {
        const deserter = transactor(name, name)
        await scene.pause(scene.world.random.fork(), 5_000)
        await deserter.desert()
      }),
      new Reader(scene, random(), 'committed', 'committed').run(PARTITIONS),
      new Reader(scene, random(), 'uncommitted').run(PARTITIONS),
      new Reader(scene, random(), 'looker').runLooks(PARTITIONS),
    ])
  },

  async readAll(scene) {
    const random = () => scene.world.random.fork()
    // The read_committed reader comes first: it waits until every transaction has ended.
    for (const isolation of ['committed', 'uncommitted'] as const) {
      const last = new Reader(scene, random(), `last ${isolation}`, isolation)
      await Promise.all(PARTITIONS.map((partition) => last.readAll(partition)))
    }
    const books = new Bookkeeper(scene, random(), 'last', COPIERS)
    for (const source of SOURCES) await books.look(source)
  },

  coordinatorPartitions: () => OFFSETS_PARTITIONS + COORDINATOR_PARTITIONS,
}
