import { ErrorCode } from '#protocol'
import { OFFSETS_TOPIC } from '../../../src/config/internal-topics.ts'
import { buildBatch } from '../../../src/records/build.ts'
import type { Partition } from '../client.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { Admin } from './admin.ts'
import type { Cast } from './cast.ts'
import { Producer } from './producer.ts'
import { Reader } from './reader.ts'
import { Recreator } from './recreator.ts'
import type { Scene } from './scene.ts'

const STEADY: Partition = { topic: 'steady', index: 0 }
const TRIMMED: Partition = { topic: 'trimmed', index: 0 }
const UNCLEAN: Partition = { topic: 'unclean', index: 0 }
const PARTITIONS = [STEADY, TRIMMED]

/**
 * The workload for the logs of a cluster: records are deleted while replicas truncate,
 * min.insync.replicas changes, a topic is recreated again and again, and one has unclean leader
 * election.
 */
export const records: Cast = {
  partitions: PARTITIONS,
  trimmed: [TRIMMED],
  unclean: [UNCLEAN],
  coordinators: [{ topic: OFFSETS_TOPIC, index: 0 }],
  settings: {
    'ottla.flush.policy': 'sync',
    'offsets.topic.num.partitions': '1',
    'log.retention.check.interval.ms': '700',
  },

  async prepare(scene) {
    const client = scene.client('setup', scene.world.random.fork())
    // Enough for the largest batch of a producer, which would otherwise send it again until the
    // end.
    const segments = { name: 'segment.bytes', value: '2000' }
    await client.createTopic(STEADY.topic, 1, [segments])
    await client.createTopic(TRIMMED.topic, 1, [
      segments,
      { name: 'retention.bytes', value: '6000' },
      { name: 'file.delete.delay.ms', value: '300' },
    ])
    await client.createTopic(UNCLEAN.topic, 1, [
      segments,
      { name: 'unclean.leader.election.enable', value: 'true' },
      { name: 'min.insync.replicas', value: '1' },
    ])
    client.close()
  },

  work(scene) {
    const random = () => scene.world.random.fork()
    const producer = (name: string, isIdempotent: boolean) =>
      new Producer(scene, random(), { name, acks: -1, isIdempotent, forgetsItself: false }).run()
    return Promise.all([
      producer('exact-a', true),
      producer('exact-b', true),
      producer('plain', false),
      new Reader(scene, random(), 'reader').run(PARTITIONS),
      new Reader(scene, random(), 'looker').runLooks(PARTITIONS),
      new Admin(scene, random(), 'admin').run(),
      new Recreator(scene, random()).run(),
      writeUnclean(scene, random()),
      changeMinInSync(scene, random()),
    ])
  },

  async readAll(scene) {
    const last = new Reader(scene, scene.world.random.fork(), 'last')
    await Promise.all(PARTITIONS.map((partition) => last.readAll(partition)))
  },

  coordinatorPartitions: () => 1,
}

async function writeUnclean(scene: Scene, random: SeededRandom): Promise<void> {
  const client = scene.client('unclean', random)
  for (let number = 0; !scene.isEnding; number++) {
    const value = Buffer.from(`${number} ${'x'.repeat(random.below(200))}`)
    const batch = buildBatch({ records: [{ key: null, value }], timestampMs: scene.wallMs })
    const acks = random.pick([-1, 1] as const)
    await scene.attempt(() => client.produce(UNCLEAN, acks, batch))
    await scene.pause(random, 60)
  }
}

async function changeMinInSync(scene: Scene, random: SeededRandom): Promise<void> {
  const client = scene.client('tuner', random)
  const change = async (count: number) => {
    scene.tunedInSync = Math.min(scene.tunedInSync, count)
    const errorCode = await scene.attempt(() =>
      client.configure('topic', STEADY.topic, { 'min.insync.replicas': String(count) }),
    )
    if (errorCode === ErrorCode.NONE) scene.tunedInSync = count
    return errorCode
  }
  while (!scene.isEnding) {
    await change(random.between(scene.leastInSync, 3))
    await scene.pause(random, 4_000)
  }
  while ((await change(2)) !== ErrorCode.NONE) await scene.pause(random, 200)
}
