import { OFFSETS_TOPIC } from '../../../src/config/internal-topics.ts'
import type { Partition } from '../client.ts'
import { Bookkeeper } from './bookkeeper.ts'
import type { Cast } from './cast.ts'
import { Producer } from './producer.ts'
import { Reader } from './reader.ts'

const ORDERS: Partition = { topic: 'orders', index: 0 }
const GROUP = 'books'

/** One producer and one client that commits offsets. It is cheap enough for thousands of seeds. */
export const light: Cast = {
  partitions: [ORDERS],
  trimmed: [],
  coordinators: [{ topic: OFFSETS_TOPIC, index: 0 }],
  settings: {
    'offsets.topic.num.partitions': '1',
    'ottla.log.scrub.interval.ms': '700',
  },
  settleMs: 600,

  async prepare(scene) {
    const client = scene.client('setup', scene.world.random.fork())
    await client.createTopic(ORDERS.topic, 1)
    await client.findCoordinator(GROUP)
    client.close()
  },

  work(scene) {
    const random = () => scene.world.random.fork()
    const options = { name: 'exact', acks: -1, isIdempotent: true, forgetsItself: false } as const
    return Promise.all([
      new Producer(scene, random(), options).run(),
      new Bookkeeper(scene, random(), 'keeper', GROUP).run(),
    ])
  },

  async readAll(scene) {
    const random = () => scene.world.random.fork()
    await new Reader(scene, random(), 'last').readAll(ORDERS)
    await new Bookkeeper(scene, random(), 'last keeper', GROUP).look(ORDERS)
  },

  coordinatorPartitions: () => 1,
}
