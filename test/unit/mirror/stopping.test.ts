import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { commitOffsets } from '../../../src/client/committed-offsets.ts'
import { describeTopics } from '../../../src/client/topics.ts'
import { cleanTail, eventually, oneBroker, type Side, untilSame } from './side.ts'

const epochOf = async ({ client }: Side) =>
  (await describeTopics(client, ['orders']))[0]!.partitions[0]!.leaderEpoch

const newProducerId = async ({ client }: Side) =>
  (await client.send('InitProducerId', { transactionalId: null, transactionTimeoutMs: 1 }))
    .producerId

describe('a planned stop', () => {
  it('waits for transactions, copies the last offsets, and can take single topics', async () => {
    const [source, copy] = await Promise.all([
      oneBroker(),
      oneBroker({ 'ottla.mirror.sync.interval.ms': '600000' }),
    ])
    for (const topic of ['orders', 'others']) await source.create(topic)
    const producer = await source.begin('one', 'orders', 'a')
    await copy.must(`mirror create m -s ${source.address}`)
    await untilSame(source, copy, 'orders')
    expect(await copy.tryToStop()).toMatchObject({ hasStopped: false, undecided: ['orders-0'] })
    expect((await copy.ottla('mirror delete m')).stderr).toContain('stop the mirror first')

    await producer.commit()
    await source.commit('app', 'orders', 2)
    await eventually(async () => (await copy.tryToStop(['orders'])).hasStopped).toBe(true)
    expect(await copy.committed('app', 'orders')).toBe(2)
    await source.write('orders', ['too late'])
    await copy.write('orders', ['b'])
    expect((await copy.read('orders', { committed: true })).values).toEqual(['0:a', '3:b'])
    await source.write('others', ['still copied'])
    await untilSame(source, copy, 'others')
    await expect(copy.write('others', ['x'])).rejects.toMatchObject({
      code: ErrorCode.POLICY_VIOLATION,
    })

    expect(await copy.tryToStop()).toMatchObject({ hasStopped: true, topics: ['others'] })
    await eventually(async () => (await copy.mirror()).state).toBe('stopped')
    const { mirrors } = copy.broker().context.metadata.current
    expect([...mirrors.get('m')!.properties.keys()]).toEqual(['bootstrap.servers'])
    await copy.must('mirror delete m')
    expect(await copy.must('mirror list')).toBe('no mirrors\n')
  })

  it('waits for a group that has more to read at the source, if it reads the topic', async () => {
    const [source, copy] = await Promise.all([oneBroker(), oneBroker()])
    for (const topic of ['orders', 'formerly']) {
      await source.create(topic)
      await source.write(topic, ['a', 'b'])
      await source.commit('app', topic, 1)
    }
    const member = { groupId: 'app', memberId: 'one' }
    let memberEpoch = 0
    await eventually(async () => {
      const joining = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'] }
      const request = { ...member, ...joining, memberEpoch, topicPartitions: [] }
      const answer = await source.client.sendToCoordinator('app', 'ConsumerGroupHeartbeat', request)
      memberEpoch = answer.memberEpoch
      return answer.assignment?.topicPartitions.length
    }).toBe(1)
    await copy.must(`mirror create m -s ${source.address}`)
    for (const topic of ['orders', 'formerly']) await untilSame(source, copy, topic)
    expect(await copy.tryToStop()).toMatchObject({ hasStopped: false, readingGroups: ['app'] })

    const position = { topic: 'orders', partition: 0, offset: 2 }
    await commitOffsets(source.client, { ...member, generationId: memberEpoch }, [position])
    expect(await copy.tryToStop()).toMatchObject({
      hasStopped: true,
      warnings: [expect.stringMatching(/still have members at the source.*app/)],
    })
    expect(await copy.committed('app', 'orders')).toBe(2)
  })
})

describe('a planned stop and the end of the source', () => {
  it('ends if the last offsets have no batch, also those of a later leader epoch', async () => {
    const [source, copy] = await Promise.all([oneBroker(), oneBroker()])
    await source.create('prices', 1, { 'cleanup.policy': 'compact' })
    await source.write('prices', ['a=1', 'b=2'], { timestampMs: 1 })
    await source.close()
    await source.start()
    await source.write('prices', ['c=3'], { timestampMs: 1 })
    await source.commit('app', 'prices', 3)
    await cleanTail(source, 'prices', 3)
    await copy.must(`mirror create m -s ${source.address}`)
    await eventually(() => copy.range('prices')).toEqual([0, 3])
    await copy.close()
    await copy.start()
    await eventually(() => copy.mirror()).toMatchObject({ state: 'copying', lagRecords: 0 })

    await eventually(async () => (await copy.tryToStop()).hasStopped).toBe(true)
    expect(await copy.committed('app', 'prices')).toBe(3)
    await copy.write('prices', ['d=4'])
    expect((await copy.read('prices')).values).toEqual(['0:1', '1:2', '4:4'])
  })

  /** Resolves to a mirror of writes that were so many seconds ago, by producer id. */
  async function mirrorOf(...writes: (readonly [agoSeconds: number, producerId: number])[]) {
    const [source, copy] = await Promise.all([oneBroker(), oneBroker()])
    await source.create('payments')
    const nowMs = Date.now()
    for (const [index, [agoSeconds, producerId]] of writes.entries()) {
      const baseSequence = writes.slice(0, index).filter(([, id]) => id === producerId).length
      const producer = { producerId, producerEpoch: 0, baseSequence }
      await source.write('payments', ['a'], {
        timestampMs: nowMs - agoSeconds * 1_000,
        ...producer,
      })
    }
    await copy.must(`mirror create m -s ${source.address}`)
    await untilSame(source, copy, 'payments')
    return copy
  }

  const fast = Array.from({ length: 40 }, (_, index) => [40 - index, 1] as const)

  it.each([
    ['a slow producer beside a fast one', [[35, 2], ...fast, [5, 2]], 30_000],
    [
      'a job with a new id in each run',
      [
        [130, 1],
        [70, 2],
        [10, 3],
      ],
      60_000,
    ],
    [
      'only producers that have not ended',
      [
        [300, 2],
        [290, 2],
        [280, 1],
        [279, 1],
      ],
      undefined,
    ],
    [
      'only the last ten minutes',
      [
        [700, 1],
        [3, 1],
        [1, 1],
      ],
      2_000,
    ],
  ] as const)('sees %s', async (_, writes, pauseMs) => {
    const copy = await mirrorOf(...writes)
    expect((await copy.tryToStop()).pace?.pauseMs).toBe(pauseMs)
  })

  it('waits for twice the pause of a producer, and warns if it is told to wait less', async () => {
    const copy = await mirrorOf([40, 1], [20, 1], [0, 1])
    const waited = await copy.ottla('mirror stop m --timeout 4')
    expect(waited.code).toBe(1)
    expect(waited.stderr).toMatch(
      /quiet for \d s of 40 s; a producer of payments pauses for up to 20 s/,
    )
    expect((await copy.mirror()).state).toBe('copying')
    expect(await copy.must('mirror stop m --quiet-time 1')).toMatch(
      /writes now\nwarning: a producer of payments pauses for up to 20 s, and the source was quiet/,
    )
  })
})

describe('a forced stop', () => {
  it('aborts transactions and forgets producers, also for the next start', async () => {
    const [source, copy] = await Promise.all([oneBroker(), oneBroker()])
    const localId = await newProducerId(copy)
    await source.create('orders')
    const producerId = await newProducerId(source)
    expect(producerId).toBe(localId)
    const first = { producerId, producerEpoch: 0, baseSequence: 0 }
    await source.write('orders', ['there'], first)
    await source.begin('one', 'orders', 'open')
    await copy.must(`mirror create m -s ${source.address}`)
    await untilSame(source, copy, 'orders')
    const [sourceEpoch, epoch] = [await epochOf(source), await epochOf(copy)]
    expect(epoch).toBeGreaterThan(sourceEpoch)
    await source.close()

    expect(await copy.must('mirror stop m --force')).toMatch(
      /accepts writes now\nwarning: what was/,
    )
    expect(await epochOf(copy)).toBeGreaterThan(epoch)
    await copy.close()
    await copy.start()
    // It would be taken for a retry of the source's batch.
    expect(await copy.write('orders', ['here'], first)).toBe(4)
    // A producer of the source goes on with its sequence, and no new one gets its id.
    await copy.write('orders', ['moved'], { ...first, producerId: 7, baseSequence: 41 })
    expect(await newProducerId(copy)).toBeGreaterThanOrEqual(2 ** 32)
    const { values } = await copy.read('orders', { committed: true })
    expect(values).toEqual(['0:there', '4:here', '5:moved'])
  })

  it('is copied by a mirror of the copy, whose epoch rises above the new one', async () => {
    const [first, second, third] = await Promise.all([
      oneBroker(),
      oneBroker(),
      oneBroker({ 'ottla.mirror.sync.interval.ms': '600000' }),
    ])
    await first.create('orders')
    await first.begin('one', 'orders', 'open')
    await second.must(`mirror create m -s ${first.address}`)
    await third.must(`mirror create m -s ${second.address}`)
    await untilSame(first, third, 'orders')
    await second.must('mirror stop m --force')
    await second.write('orders', ['own'])
    await untilSame(second, third, 'orders')
    expect(await epochOf(third)).toBeGreaterThan(await epochOf(second))
    expect((await third.read('orders', { committed: true })).values).toEqual(['3:own'])
  })
})
