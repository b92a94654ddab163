import assert from 'node:assert/strict'
import { afterAll, beforeAll, describe, it } from 'vitest'
import { commitOffsets } from '../../../src/client/committed-offsets.ts'
import { deleteRecords } from '../../../src/client/records-deletion.ts'
import { createPartitions, deleteTopics } from '../../../src/client/topics.ts'
import { TransactionalProducer } from '../../../src/client/transactional-producer.ts'
import { ANYBODY } from '../../../src/http/listener-security.ts'
import { Operation } from '../../../src/security/acls/acl.ts'
import { caller, eventually, linesOf, type Rig, startRig, upTo, values } from './rig.ts'

const JSON_VALUES = {
  'value.converter': 'JsonConverter',
  'value.converter.schemas.enable': 'false',
}
const deadLettersIn = (topic: string) => ({
  'errors.tolerance': 'all',
  'errors.deadletterqueue.topic.name': topic,
  'errors.deadletterqueue.topic.replication.factor': '3',
  'errors.deadletterqueue.context.headers.enable': 'true',
})

describe.concurrent('a sink', () => {
  let rig: Rig
  const denied = new Set([`${Operation.READ} all.secret`])
  const may = (operation: Operation, _: unknown, name: string) =>
    !denied.has(`${operation} ${name}`)
  const untilLines = (sink: string, ...lines: string[]) =>
    eventually(() => assert.deepEqual(linesOf(sink).sort(), lines))
  const moveTo = (name: string, kafka_offset: number) =>
    rig.connectors.alterOffsets(caller, name, [
      { partition: { kafka_topic: name, kafka_partition: 0 }, offset: { kafka_offset } },
    ])

  beforeAll(async () => {
    rig = await startRig({ user: { ...ANYBODY, may } })
  })
  afterAll(() => rig.close())

  it('reads what is committed in the topics that it may read, also in new ones', async ({
    expect,
  }) => {
    const { broker, client, connectors } = rig
    await rig.sink('all', { 'topics.regex': 'all\\..*|_ottla_.*|__.*' })
    expect((await rig.until('all', 'RUNNING')).progress.waiting).toMatch('matches no topic')
    const held = rig.connectors.metrics().find(({ name }) => name.endsWith('held_up'))
    expect(held?.samples).toContainEqual({ value: 1, labels: { connector: 'all' } })
    await broker.createTopics(['all.secret', 'all.a', 'small.a'])
    for (const topic of ['all.secret', 'all.a', 'small.a']) await broker.produce(topic, ['one'])
    const producer = new TransactionalProducer(client, { transactionalId: 'aborting' })
    await producer.init()
    await producer.begin()
    await (await producer.send({ topic: 'all.a', key: null, value: Buffer.from('no') })).delivery
    await producer.abort()
    await expect.poll(() => rig.offsets('all')).toEqual([3])
    await createPartitions(client, [{ name: 'all.a', partitionCount: 2 }])
    await broker.produce('all.a', [{ value: 'two', partition: 1 }])
    await untilLines('all', 'all.a-0@0 one', 'all.a-1@0 two')
    await expect
      .poll(() => rig.describe('all'))
      .toMatchObject({ progress: { lag: 0, counts: { written: 2 } } })
    expect(await connectors.topics(caller, 'all')).toEqual(['all.a'])
    denied.add(`${Operation.READ} all.a`)
    await broker.produce('all.a', [{ value: 'three', partition: 1 }])
    expect((await rig.until('all', 'FAILED')).tasks[0]?.trace).toMatch(
      'may not read the topic all.a',
    )
    expect(linesOf('all')).toHaveLength(2)
  })

  it('stops at a bad record, or stores it among the dead letters', async ({ expect }) => {
    const { broker, connectors } = rig
    const broken = { key: 'k', value: Buffer.from([0x7b, 0xff]), headers: { own: 'x' } }
    await broker.produce('bad', ['"a"', broken, '"reject"', '"b"'])
    await rig.sink('bad', JSON_VALUES)
    const { tasks } = await rig.until('bad', 'FAILED')
    expect(tasks[0]?.trace).toMatch(
      /^The record at offset 1 of bad-0 has a value.*errors.tolerance/,
    )
    expect(tasks[0]?.trace).toMatch(/\nThe record: key k, value 0x7bff$/)
    expect(rig.log.join()).toContain('offset 1 of bad-0')
    expect(rig.log.join()).not.toContain('0x7bff')
    expect([linesOf('bad'), await rig.offsets('bad')]).toEqual([['bad-0@0 a'], [1]])
    await connectors.patch(caller, 'bad', {
      ...deadLettersIn('bad.dead'),
      'errors.log.enable': 'true',
    })
    await expect.poll(() => rig.offsets('bad')).toEqual([4])
    expect(linesOf('bad')).toEqual(['bad-0@0 a', 'bad-0@3 b'])
    const letters = (await broker.records('bad.dead')).map(({ key, value, headers }) => ({
      ...{ key: key?.toString(), value },
      ...Object.fromEntries(
        headers.map((each) => [each.key.replace('__connect.errors.', '~'), `${each.value}`]),
      ),
    }))
    expect(letters).toMatchObject([
      { key: 'k', value: broken.value, own: 'x', '~offset': '1', '~stage': 'VALUE_CONVERTER' },
      { '~topic': 'bad', '~stage': 'TASK_PUT', '~exception.message': 'it is unwanted' },
    ])
    expect(rig.log.filter((line) => line.startsWith('a connector has a bad record'))).toHaveLength(
      2,
    )
  })

  it('does not pass a record that cannot become a dead letter', async ({ expect }) => {
    await rig.broker.createTopics([{ name: 'full.dead', configs: { 'max.message.bytes': 100 } }])
    await rig.broker.produce('full', ['reject', 'a'])
    await rig.sink('full', deadLettersIn('full.dead'))
    expect((await rig.until('full', 'FAILED')).tasks[0]?.trace).toMatch(
      'cannot become a dead letter',
    )
    expect(await rig.offsets('full')).toEqual([0])
  })

  it('reads a record again that is rejected long after it was handed over', async ({ expect }) => {
    const filling = upTo(40).map(() => 'x'.repeat(500_000))
    for (const value of ['reject', ...filling, 'end']) await rig.broker.produce('late', [value])
    await rig.sink('late', { ...deadLettersIn('late.dead'), 'holds.until': 'end' })
    await expect.poll(() => rig.offsets('late')).toEqual([42])
    expect((await rig.broker.records('late.dead')).map((each) => each.text())).toEqual(['reject'])
  })

  it('keeps the version and the state of a partition until its offset is changed', async ({
    expect,
  }) => {
    const { broker, client, connectors } = rig
    await broker.createTopics([{ name: 'moved', partitions: 2 }])
    await broker.produce(
      'moved',
      values('a', 'b').map((each) => ({ ...each, partition: 0 })),
    )
    await rig.sink('moved')
    await untilLines('moved', 'moved-0@0 a', 'moved-0@1 b')
    await connectors.delete(caller, 'moved')
    expect(
      await commitOffsets(client, { groupId: 'connect-moved' }, [
        { topic: 'moved', partition: 0, offset: 1 },
      ]),
    ).toBeUndefined()
    await rig.sink('moved')
    await untilLines('moved', 'moved-0@0 a', 'moved-0@1 b', 'moved-0@1 b')
    const opened = linesOf('moved', 'opened').map((line) => line.split(' '))
    const of = (name: string) => opened.filter(([, partition]) => partition === name)
    const versions = (name: string) => new Set(of(name).map((line) => line[3])).size
    expect([of('moved-0').map((line) => line[2]), versions('moved-0')]).toEqual([['1', '1'], 2])
    expect([of('moved-1').map((line) => line[2]), versions('moved-1')]).toEqual([['1', '2'], 1])
  })

  it('skips neither deleted records nor those of a topic that was created again', async ({
    expect,
  }) => {
    const { broker, client, connectors } = rig
    const trace = async () => (await rig.until('gap', 'FAILED')).tasks[0]?.trace
    await broker.produce('gap', ['a', 'b', 'c'])
    await connectors.create(caller, 'gap', { 'connector.class': 'Lines', topics: 'gap' }, 'STOPPED')
    await rig.sink('gap')
    await moveTo('gap', 1)
    await deleteRecords(client, [{ topic: 'gap', partition: 0, offset: 2 }])
    await connectors.resume(caller, 'gap')
    expect(await trace()).toMatch('offsets 1 to 1 of gap-0 were deleted')
    await connectors.stop(caller, 'gap')
    await connectors.resetOffsets(caller, 'gap')
    await connectors.resume(caller, 'gap')
    await untilLines('gap', 'gap-0@2 c')
    await connectors.pause(caller, 'gap')
    await deleteTopics(client, ['gap'])
    await broker.produce('gap', ['w', 'x', 'y', 'z'])
    await connectors.resume(caller, 'gap')
    expect(await trace()).toMatch('The topic gap was deleted and created again')
    expect(linesOf('gap')).toEqual(['gap-0@2 c'])
  })
})
