import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import {
  AssignerProtocol,
  type Consumer,
  type ConsumerGroupJoinEvent,
  type PartitionAssigner,
  PartitionAssigners,
} from 'kafkajs'
import { describe, expect, inject, it, onTestFinished } from 'vitest'
import { timeoutMs, until } from '../servers/until.ts'
import { createTopic, fresh, openAdmin, openConsumer, openProducer } from './clients.ts'
import { Inbox, listen, numbered } from './inbox.ts'

/** Tracks the partitions of a member. */
class Membership {
  readonly joins: ConsumerGroupJoinEvent['payload'][] = []
  rebalances = 0

  constructor(consumer: Consumer) {
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => this.joins.push(payload))
    consumer.on(consumer.events.REBALANCING, () => {
      this.rebalances += 1
    })
  }

  partitions(topic: string): number[] {
    return [...(this.joins.at(-1)?.memberAssignment[topic] ?? [])].sort((a, b) => a - b)
  }
}

async function join(
  groupId: string,
  topics: readonly string[],
  options: Parameters<typeof openConsumer>[0] = {},
) {
  const consumer = await openConsumer({ groupId, ...options })
  const membership = new Membership(consumer)
  const inbox = await listen(consumer, { topics })
  return { consumer, membership, inbox }
}

/** Waits until every partition is owned by exactly one member. */
function shared(
  members: readonly { membership: Membership }[],
  topic: string,
  partitions: number,
): Promise<true> {
  return until(`${members.length} members share ${partitions} partitions`, () => {
    const owned = members.flatMap(({ membership }) => membership.partitions(topic))
    const fair = members.every(({ membership }) => membership.partitions(topic).length > 0)
    return fair && owned.length === partitions && new Set(owned).size === partitions
  })
}

/** Writes messages one after the other until it is stopped. */
async function traffic(topic: string, partitions: number) {
  const producer = await openProducer()
  const sent: string[] = []
  let going = true
  const loop = (async () => {
    while (going) {
      const value = `traffic-${sent.length}`
      await producer.send({ topic, messages: [{ value, partition: sent.length % partitions }] })
      sent.push(value)
    }
  })()
  return {
    sent,
    async stop() {
      going = false
      await loop
    },
  }
}

describe('groups', () => {
  it('a single member gets every partition and leads', async () => {
    const topic = await createTopic({ partitions: 3 })
    const { membership } = await join(fresh('group'), [topic])
    const [event] = membership.joins
    expect(membership.partitions(topic)).toEqual([0, 1, 2])
    expect(event?.isLeader).toBe(true)
    expect(event?.leaderId).toBe(event?.memberId)
    expect(event?.groupProtocol).toBe('RoundRobinAssigner')
  })

  it('partitions are rebalanced when a second member joins and when it leaves', async () => {
    const topic = await createTopic({ partitions: 4 })
    const groupId = fresh('group')
    const first = await join(groupId, [topic])
    const second = await join(groupId, [topic])
    await shared([first, second], topic, 4)
    expect(first.membership.rebalances).toBeGreaterThan(0)
    expect(first.membership.joins.at(-1)?.isLeader).toBe(true)
    expect(second.membership.joins.at(-1)?.isLeader).toBe(false)
    await second.consumer.disconnect()
    await shared([first], topic, 4)
  })

  it('when the group leader leaves, another member becomes leader', async () => {
    const topic = await createTopic({ partitions: 2 })
    const groupId = fresh('group')
    const first = await join(groupId, [topic])
    const second = await join(groupId, [topic])
    await shared([first, second], topic, 2)
    await first.consumer.disconnect()
    await shared([second], topic, 2)
    expect(second.membership.joins.at(-1)?.isLeader).toBe(true)
  })

  it('a member without partitions takes over when another leaves', async () => {
    const topic = await createTopic({ partitions: 2 })
    const groupId = fresh('group')
    const members = [
      await join(groupId, [topic]),
      await join(groupId, [topic]),
      await join(groupId, [topic]),
    ]
    const owners = () =>
      members.filter(({ membership }) => membership.partitions(topic).length === 1)
    const spare = () =>
      members.filter(({ membership }) => membership.partitions(topic).length === 0)
    await until('two owners, one spare', () => owners().length === 2 && spare().length === 1)
    const waiting = spare()[0]!
    await owners()[0]!.consumer.disconnect()
    await until('the spare member has work', () => waiting.membership.partitions(topic).length > 0)
    const producer = await openProducer()
    const partition = waiting.membership.partitions(topic)[0]!
    await producer.send({ topic, messages: [{ value: 'for the spare', partition }] })
    await waiting.inbox.holdsAll(['for the spare'])
  })

  it('members that join at the same time share one generation', async () => {
    const topic = await createTopic({ partitions: 6 })
    const groupId = fresh('group')
    const members = await Promise.all(Array.from({ length: 6 }, () => join(groupId, [topic])))
    await shared(members, topic, 6)
    const admin = await openAdmin()
    const { groups } = await admin.describeGroups([groupId])
    expect(groups[0]?.state).toBe('Stable')
    expect(groups[0]?.members).toHaveLength(6)
  })

  it('no message is missed while members join and leave', async () => {
    const partitions = 4
    const topic = await createTopic({ partitions })
    const groupId = fresh('group')
    const inbox = new Inbox()
    const joinWith = async () => {
      const consumer = await openConsumer({ groupId })
      const membership = new Membership(consumer)
      await listen(consumer, { topics: [topic], run: { autoCommitThreshold: 20 } }, inbox)
      return { consumer, membership }
    }
    const first = await joinWith()
    const load = await traffic(topic, partitions)
    const second = await joinWith()
    await shared([first, second], topic, partitions)
    const third = await joinWith()
    await shared([first, second, third], topic, partitions)
    await first.consumer.disconnect()
    await shared([second, third], topic, partitions)
    await third.consumer.disconnect()
    await shared([second], topic, partitions)
    const count = load.sent.length
    await until('more traffic', () => load.sent.length > count + 50)
    await load.stop()
    await inbox.holdsAll(load.sent)
    const admin = await openAdmin()
    await second.consumer.disconnect()
    const [entry] = await admin.fetchOffsets({ groupId, topics: [topic] })
    const committed = entry?.partitions.map(({ offset }) => Number(offset)) ?? []
    expect(committed.reduce((sum, offset) => sum + offset, 0)).toBe(load.sent.length)
  })

  it('a group reads several topics, each partition by one member', async () => {
    const topics = [await createTopic({ partitions: 2 }), await createTopic({ partitions: 4 })]
    const groupId = fresh('group')
    const members = [await join(groupId, topics), await join(groupId, topics)]
    await until('all six partitions are owned once', () => {
      const owned = members.flatMap(({ membership }) =>
        topics.flatMap((topic) => membership.partitions(topic).map((p) => `${topic}/${p}`)),
      )
      return owned.length === 6 && new Set(owned).size === 6
    })
    const producer = await openProducer()
    const values = topics.flatMap((topic) => numbered(8, topic))
    await producer.sendBatch({
      topicMessages: topics.map((topic, index) => ({
        topic,
        messages: numbered(8, topic).map((value, position) => ({
          value,
          partition: position % (index === 0 ? 2 : 4),
        })),
      })),
    })
    await until('everything is delivered', () => {
      const seen = new Set(members.flatMap(({ inbox }) => inbox.values))
      return values.every((value) => seen.has(value))
    })
  })

  it('new partitions of a subscribed topic are consumed', async () => {
    const topic = await createTopic({ partitions: 1 })
    const { membership, inbox } = await join(fresh('group'), [topic], { metadataMaxAge: 300 })
    expect(membership.partitions(topic)).toEqual([0])
    const admin = await openAdmin()
    await admin.createPartitions({ timeout: timeoutMs, topicPartitions: [{ topic, count: 3 }] })
    await until('three partitions', () => membership.partitions(topic).length === 3)
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'new partition', partition: 2 }] })
    await inbox.holdsAll(['new partition'])
  })

  it('describeGroup returns members, clients and assignments of a stable group', async () => {
    const topic = await createTopic({ partitions: 2 })
    const groupId = fresh('group')
    const { consumer, membership } = await join(groupId, [topic])
    const group = await consumer.describeGroup()
    expect(group).toMatchObject({
      groupId,
      protocol: 'RoundRobinAssigner',
      protocolType: 'consumer',
      state: 'Stable',
    })
    const [member] = group.members
    expect(member?.memberId).toBe(membership.joins[0]?.memberId)
    expect(member?.clientId).toBe('compat')
    expect(member?.clientHost).toMatch(/^\/127\.0\.0\.1/)
    const assignment = AssignerProtocol.MemberAssignment.decode(member!.memberAssignment)
    expect(assignment?.assignment).toEqual({ [topic]: [0, 1] })
    const metadata = AssignerProtocol.MemberMetadata.decode(member!.memberMetadata)
    expect(metadata?.topics).toEqual([topic])
  })
})

describe('groups: assignors', () => {
  /** Assigns all partitions to the member with the largest user data. */
  const heaviest: PartitionAssigner = ({ cluster }) => ({
    name: 'HeaviestAssigner',
    version: 1,
    async assign({ members, topics }) {
      const weigh = (metadata: Buffer) =>
        Number(AssignerProtocol.MemberMetadata.decode(metadata)?.userData.toString())
      const sorted = [...members].sort((a, b) => weigh(b.memberMetadata) - weigh(a.memberMetadata))
      return sorted.map(({ memberId }, rank) => ({
        memberId,
        memberAssignment: AssignerProtocol.MemberAssignment.encode({
          version: 1,
          assignment:
            rank > 0
              ? {}
              : Object.fromEntries(
                  topics.map((topic) => [
                    topic,
                    cluster.findTopicPartitionMetadata(topic).map(({ partitionId }) => partitionId),
                  ]),
                ),
          userData: Buffer.from([rank]),
        }),
      }))
    },
    protocol: ({ topics }) => ({
      name: 'HeaviestAssigner',
      metadata: AssignerProtocol.MemberMetadata.encode({
        version: 1,
        topics,
        userData: Buffer.from('0'),
      }),
    }),
  })

  const weighing =
    (weight: number): PartitionAssigner =>
    (config) => ({
      ...heaviest(config),
      protocol: ({ topics }) => ({
        name: 'HeaviestAssigner',
        metadata: AssignerProtocol.MemberMetadata.encode({
          version: 1,
          topics,
          userData: Buffer.from(String(weight)),
        }),
      }),
    })

  it('a custom assignor decides with the user data of all members', async () => {
    const topic = await createTopic({ partitions: 3 })
    const groupId = fresh('group')
    const light = await join(groupId, [topic], { partitionAssigners: [weighing(1)] })
    const heavy = await join(groupId, [topic], { partitionAssigners: [weighing(5)] })
    await until(
      'the heavy member has all',
      () =>
        heavy.membership.partitions(topic).length === 3 &&
        light.membership.partitions(topic).length === 0,
    )
    expect(heavy.membership.joins.at(-1)?.groupProtocol).toBe('HeaviestAssigner')
  })

  it('the group uses the assignor that every member knows', async () => {
    const topic = await createTopic({ partitions: 2 })
    const groupId = fresh('group')
    const both = { partitionAssigners: [weighing(1), PartitionAssigners.roundRobin] }
    const first = await join(groupId, [topic], both)
    expect(first.membership.joins[0]?.groupProtocol).toBe('HeaviestAssigner')
    const second = await join(groupId, [topic], {
      partitionAssigners: [PartitionAssigners.roundRobin],
    })
    await shared([first, second], topic, 2)
    expect(first.membership.joins.at(-1)?.groupProtocol).toBe('RoundRobinAssigner')
  })

  it('a member without a common assignor is refused, and the group continues', async () => {
    const topic = await createTopic({ partitions: 2 })
    const groupId = fresh('group')
    const first = await join(groupId, [topic])
    const stranger = await openConsumer({
      groupId,
      partitionAssigners: [weighing(1)],
      retry: { retries: 0, restartOnFailure: async () => false },
    })
    const crashed = new Promise<Error>((resolve) => {
      stranger.on(stranger.events.CRASH, ({ payload }) => resolve(payload.error))
    })
    await stranger.subscribe({ topics: [topic] })
    const refused = stranger.run({ eachMessage: async () => {} }).then(
      () => crashed,
      (error: Error) => error,
    )
    expect((await refused).message).toMatch(/protocol/i)
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'still here' }] })
    await first.inbox.holdsAll(['still here'])
  })
})

describe('groups: failure of a member', () => {
  function spawnMember(groupId: string, topic: string, sessionTimeoutMs: number) {
    const program = fileURLToPath(new URL('./group-member.ts', import.meta.url))
    const child: ChildProcess = spawn(
      process.execPath,
      [program, inject('address'), groupId, topic, String(sessionTimeoutMs)],
      { stdio: ['ignore', 'pipe', 'inherit'] },
    )
    onTestFinished(() => {
      child.kill('SIGKILL')
    })
    let printed = ''
    child.stdout?.on('data', (bytes: Buffer) => {
      printed += bytes
    })
    return { child, lines: () => printed.split('\n') }
  }

  it('uncommitted messages of a killed member are redelivered after its session timeout', async () => {
    const topic = await createTopic({ partitions: 4 })
    const groupId = fresh('group')
    const survivor = await join(groupId, [topic])
    const doomed = spawnMember(groupId, topic, 8_000)
    await until('the doomed member has its share', () => {
      const last = doomed.lines().findLast((line) => line.startsWith('joined'))
      return last?.split(' ')[1]?.split(',').length === 2
    })
    await until('the survivor has two', () => survivor.membership.partitions(topic).length === 2)
    const producer = await openProducer()
    const values = numbered(40)
    await producer.send({
      topic,
      messages: values.map((value, index) => ({ value, partition: index % 4 })),
    })
    await until(
      'the doomed member works',
      () => doomed.lines().filter((line) => line.startsWith('message')).length === 20,
    )
    doomed.child.kill('SIGKILL')
    await once(doomed.child, 'exit')
    await shared([survivor], topic, 4)
    await survivor.inbox.holdsAll(values)
  })

  it('a suspended member loses its partitions and rejoins when it resumes', async () => {
    const topic = await createTopic({ partitions: 2 })
    const groupId = fresh('group')
    const survivor = await join(groupId, [topic])
    const frozen = spawnMember(groupId, topic, 2_000)
    const joins = () => frozen.lines().filter((line) => line.startsWith('joined'))
    await until(
      'one partition each',
      () => survivor.membership.partitions(topic).length === 1 && joins().length > 0,
    )
    frozen.child.kill('SIGSTOP')
    await shared([survivor], topic, 2)
    frozen.child.kill('SIGCONT')
    await until(
      'the frozen member is back',
      () => survivor.membership.partitions(topic).length === 1 && joins().length >= 2,
    )
  })
})
