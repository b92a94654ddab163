import { OFFSETS_TOPIC } from '../../../src/config/internal-topics.ts'
import type { Partition } from '../client.ts'
import { Admin } from './admin.ts'
import { Bookkeeper } from './bookkeeper.ts'
import type { Cast } from './cast.ts'
import { Member } from './member.ts'
import { Producer } from './producer.ts'
import { Reader } from './reader.ts'

const STEADY: readonly Partition[] = [
  { topic: 'steady', index: 0 },
  { topic: 'steady', index: 1 },
]
const TRIMMED: readonly Partition[] = [{ topic: 'trimmed', index: 0 }]
const PARTITIONS = [...STEADY, ...TRIMMED]
const GROUP = 'readers'
const BOOKS = 'books'

/** The workload with everything except transactions. */
export const everyday: Cast = {
  partitions: PARTITIONS,
  trimmed: TRIMMED,
  coordinators: [{ topic: OFFSETS_TOPIC, index: 0 }],
  settings: {},

  async prepare(scene) {
    const client = scene.client('setup', scene.world.random.fork())
    await client.createTopic('steady', 2)
    await client.createTopic('trimmed', 1, [
      { name: 'retention.bytes', value: '6000' },
      { name: 'segment.bytes', value: '1500' },
    ])
    client.close()
  },

  work(scene, forgetsItself) {
    const random = () => scene.world.random.fork()
    const producer = (name: string, acks: -1 | 1, isIdempotent: boolean) =>
      new Producer(scene, random(), { name, acks, isIdempotent, forgetsItself }).run()
    return Promise.all([
      producer('exact-a', -1, true),
      producer('exact-b', -1, true),
      producer('plain', -1, false),
      producer('quick', 1, false),
      new Reader(scene, random(), 'reader').run(PARTITIONS),
      new Reader(scene, random(), 'looker').runLooks(PARTITIONS),
      new Member(scene, random(), 'member-a', GROUP).run(),
      new Member(scene, random(), 'member-b', GROUP).run(),
      new Member(scene, random(), 'member-c', GROUP).run(),
      new Bookkeeper(scene, random(), 'bookkeeper', BOOKS).run(),
      new Admin(scene, random(), 'admin').run(),
    ])
  },

  async readAll(scene) {
    const random = () => scene.world.random.fork()
    const last = new Reader(scene, random(), 'last')
    await Promise.all(PARTITIONS.map((partition) => last.readAll(partition)))
    await new Admin(scene, random(), 'last').lookAtAll()
    for (const group of [GROUP, BOOKS]) {
      const books = new Bookkeeper(scene, random(), 'last', group)
      for (const partition of PARTITIONS) await books.look(partition)
    }
  },

  coordinatorPartitions: (settings) => Number(settings['offsets.topic.num.partitions'] ?? 50),
}
