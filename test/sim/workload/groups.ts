import { ErrorCode } from '#protocol'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '../../../src/config/internal-topics.ts'
import type { Partition } from '../client.ts'
import type { Cast } from './cast.ts'
import { ConsumerMember, type GroupMemberOptions } from './consumer-member.ts'
import { Producer } from './producer.ts'
import { Reader } from './reader.ts'
import type { Scene } from './scene.ts'
import { ShareMember } from './share-member.ts'

const TOPIC = 'jobs'
const PARTITIONS: readonly Partition[] = [0, 1, 2].map((index) => ({ topic: TOPIC, index }))
const CONSUMERS = 'consumers'
const SHARERS = 'sharers'
const COORDINATOR_PARTITIONS = 2

const SESSION_MS = 2_000
const HEARTBEAT_MS = 500
const LOCK_MS = 2_000

/** Consumer groups with the new protocol (KIP-848) and share groups (KIP-932). */
export const groups: Cast = {
  partitions: PARTITIONS,
  trimmed: [],
  // The others have no share groups.
  releases: ['kafka-4.4'],
  coordinators: [0, 1].flatMap((index) => [
    { topic: OFFSETS_TOPIC, index },
    { topic: SHARE_STATE_TOPIC, index },
  ]),
  settings: {
    // A declared loss may revert acknowledgements.
    'ottla.flush.policy': 'sync',
    'offsets.topic.num.partitions': String(COORDINATOR_PARTITIONS),
    'share.coordinator.state.topic.num.partitions': String(COORDINATOR_PARTITIONS),
    ...Object.fromEntries(
      ['consumer', 'share'].flatMap((type) => [
        [`group.${type}.min.session.timeout.ms`, String(SESSION_MS)],
        [`group.${type}.session.timeout.ms`, String(SESSION_MS)],
        [`group.${type}.min.heartbeat.interval.ms`, String(HEARTBEAT_MS)],
        [`group.${type}.heartbeat.interval.ms`, String(HEARTBEAT_MS)],
      ]),
    ),
    'group.share.min.record.lock.duration.ms': String(LOCK_MS),
    'group.share.record.lock.duration.ms': String(LOCK_MS),
    // High enough that no record is given up.
    'group.share.max.delivery.count.limit': '25',
  },

  async prepare(scene) {
    const client = scene.groupClient('setup', scene.world.random.fork())
    await client.createTopic(TOPIC, PARTITIONS.length)
    const config = { 'share.auto.offset.reset': 'earliest', 'share.delivery.count.limit': '25' }
    const code = await client.configure('group', SHARERS, config)
    if (code !== ErrorCode.NONE) throw new Error(`the group cannot be configured: ${code}`)
    client.close()
  },

  async work(scene) {
    const random = () => scene.world.random.fork()
    const topicId = await topicIdOf(scene)
    const names = ['a', 'b', 'c']
    const producer = (name: string) =>
      new Producer(scene, random(), {
        name,
        acks: -1,
        isIdempotent: true,
        forgetsItself: false,
      }).run()
    await Promise.all([
      producer('producer-a'),
      producer('producer-b'),
      ...names.map((name) => new ConsumerMember(scene, random(), consumer(name, topicId)).run()),
      ...names.map((name) => new ShareMember(scene, random(), sharer(name, topicId)).run()),
    ])
  },

  async readAll(scene) {
    const random = () => scene.world.random.fork()
    const topicId = await topicIdOf(scene)
    const last = new Reader(scene, random(), 'last')
    await Promise.all(PARTITIONS.map((partition) => last.readAll(partition)))
    const ends = new Map(scene.history.ok('latest').map(({ key, offset }) => [key, offset]))
    await Promise.all([
      new ConsumerMember(scene, random(), consumer('last', topicId)).finish(ends),
      new ShareMember(scene, random(), sharer('last', topicId)).finish(2 * LOCK_MS),
    ])
  },

  coordinatorPartitions: () => 2 * COORDINATOR_PARTITIONS,
}

async function topicIdOf(scene: Scene): Promise<string> {
  const random = scene.world.random.fork()
  const client = scene.groupClient('setup', random)
  for (;;) {
    const topicId = await scene.attempt(() => client.topicId(TOPIC))
    if (topicId !== undefined) return topicId
    await scene.pause(random, 200)
  }
}

function consumer(name: string, topicId: string): GroupMemberOptions {
  const maxHangMs = 2 * SESSION_MS
  return { name: `consumer-${name}`, group: CONSUMERS, topic: TOPIC, topicId, maxHangMs }
}

function sharer(name: string, topicId: string): GroupMemberOptions {
  const maxHangMs = 2 * LOCK_MS
  return { name: `sharer-${name}`, group: SHARERS, topic: TOPIC, topicId, maxHangMs }
}
