import assert from 'node:assert/strict'
import { afterAll, beforeAll, describe, it } from 'vitest'
import { alterConfigs, ResourceType } from '../../../src/client/configs.ts'
import { deleteRecords } from '../../../src/client/records-deletion.ts'
import { describeTopics } from '../../../src/client/topics.ts'
import {
  ProducerFencedError,
  TransactionalProducer,
} from '../../../src/client/transactional-producer.ts'
import { ANYBODY } from '../../../src/http/listener-security.ts'
import { Operation } from '../../../src/security/acls/acl.ts'
import { Entries } from '../../../src/services/connect/runtime/entries.ts'
import { OFFSETS_TOPIC } from '../../../src/services/connect/runtime/names.ts'
import { Writer } from '../../../src/services/connect/runtime/writer.ts'
import { caller, eventually, numbersIn, type Rig, startRig, upTo } from './rig.ts'

const PARTITION = { of: 'test', source: 'numbers' }

describe.concurrent('a source', () => {
  let rig: Rig
  /** Such as "WRITE topic". */
  const denied = new Set<string>()
  const may = (operation: Operation, _: unknown, name: string) =>
    !denied.has(`${operation} ${name}`)
  const untilNumbers = async (topic: string, numbers: number[]) => {
    await rig.broker.waitForRecords(topic, { timeoutMs: 30_000 })
    await eventually(async () => assert.deepEqual(await numbersIn(rig.broker, topic), numbers))
  }

  beforeAll(async () => {
    process.env['TEST_CONNECT_PASSWORD'] = 'swordfish'
    const settings = {
      'ottla.connect.allowed.variables': 'TEST_CONNECT_*',
      'ottla.connect.memory.bytes': `${192 * 2 ** 20}`,
    }
    rig = await startRig({ settings, user: { ...ANYBODY, may } })
  })
  afterAll(() => {
    delete process.env['TEST_CONNECT_PASSWORD']
    return rig.close()
  })

  it('transforms its records, creates their topic, and reports', async ({ expect }) => {
    const { connectors, broker, client } = rig
    await rig.source('plain', {
      ...{ transforms: 'r', 'transforms.r.type': 'RegexRouter' },
      ...{ 'transforms.r.regex': '(.*)', 'transforms.r.replacement': 'db.$1' },
      ...{ 'topic.creation.default.partitions': '3', 'tasks.max': '4' },
    })
    await expect
      .poll(() => rig.describe('plain'))
      .toMatchObject({
        tasks: [{ id: 0, state: 'RUNNING' }],
        progress: {
          counts: { read: 10, written: 10, bytes: 30 },
          task: { committed: { next: 10 } },
        },
      })
    const records = await broker.records('db.plain')
    expect(records.map((each) => `${each.key}=${each.value}`).sort()).toEqual(
      upTo(10).map((n) => `k${n}=${n}`),
    )
    expect(records[0]?.headers).toEqual([{ key: 'from', value: Buffer.from('numbers') }])
    expect((await describeTopics(client, ['db.plain']))[0]?.partitions).toHaveLength(3)
    expect((await rig.describe('plain')).progress.task['variables']).not.toMatch(/HOME|PASSWORD/)
    const samples = connectors.metrics().flatMap((metric) => metric.samples)
    expect(samples).toContainEqual({
      value: 10,
      labels: { connector: 'plain', figure: 'committed.next' },
    })
    expect(await connectors.topics(caller, 'plain')).toEqual(['db.plain'])
    await connectors.resetTopics(caller, 'plain')
    expect(await connectors.topics(caller, 'plain')).toEqual([])
  })

  it('goes on from its offsets, which a user may change while it is stopped', async ({
    expect,
  }) => {
    const { connectors } = rig
    await rig.source('moved', { count: '3' })
    await untilNumbers('moved', [0, 1, 2])
    const change = [{ partition: PARTITION, offset: { next: 1 } }]
    expect(await connectors.pause(caller, 'moved')).toMatchObject({ state: 'PAUSED', pid: null })
    await expect(connectors.alterOffsets(caller, 'moved', change)).rejects.toThrow('STOPPED')
    expect(await connectors.stop(caller, 'moved')).toMatchObject({ state: 'STOPPED', tasks: [] })
    await connectors.alterOffsets(caller, 'moved', change)
    expect(await connectors.offsets(caller, 'moved')).toEqual(change)
    await connectors.delete(caller, 'moved')
    await rig.source('moved', { count: '4', ends: 'true' })
    await untilNumbers('moved', [0, 1, 2, 1, 2, 3])
    await expect.poll(() => rig.describe('moved')).toMatchObject({ state: 'RUNNING', pid: null })
    await connectors.stop(caller, 'moved')
    await connectors.resetOffsets(caller, 'moved')
    expect(await rig.offsets('moved')).toEqual([])
  })

  it('fails at a record that is too large, and skips it only if told to', async ({ expect }) => {
    await rig.source('large', {
      'large.at': '5',
      'topic.creation.default.max.message.bytes': '1000',
    })
    const { tasks, connector } = await rig.until('large', 'FAILED')
    expect(tasks[0]?.trace).toMatch(/topic large takes 1000.*max.message.bytes.*errors.tolerance/)
    expect([connector.state, await rig.offsets('large')]).toEqual(['RUNNING', [4]])
    await rig.connectors.patch(caller, 'large', { 'errors.tolerance': 'all' })
    await untilNumbers('large', [0, 1, 2, 3, 4, 6, 7, 8, 9])
    await expect
      .poll(async () => (await rig.describe('large')).progress.counts)
      .toMatchObject({ written: 9, errors: 1 })
  })

  it('is started again after an error that may pass, and shows no secret', async ({ expect }) => {
    const password = `\${env:TEST_CONNECT_PASSWORD}`
    const failing = { count: '16', 'fail.at': '12', failure: 'passing', 'offset.every': '2' }
    await rig.source('flaky', { password, ...failing })
    await expect
      .poll(() => rig.describe('flaky'), { interval: 20 })
      .toMatchObject({
        tasks: [{ state: 'RESTARTING', trace: `${password} is wrong` }],
      })
    // The batch from 8 on has no offset.
    expect(await numbersIn(rig.broker, 'flaky')).toEqual(upTo(8))
    await rig.connectors.patch(caller, 'flaky', { 'fail.at': null })
    await untilNumbers('flaky', upTo(16))
    expect(rig.log.join()).toContain(`{"password":"${password}","connector":"flaky"}`)
    expect(rig.log.join()).not.toContain('swordfish')
  })

  it('keeps the warning of a process that failed, until a user changes it', async ({ expect }) => {
    const status = async () => JSON.stringify((await rig.describe('warns')).progress)
    await rig.source('warns', {
      'first.warning': 'A value was cut.',
      'fail.at': '4',
      failure: 'passing',
    })
    await expect.poll(status).toContain('Before the task started again: A value was cut.')
    await rig.connectors.patch(caller, 'warns', { 'fail.at': null })
    await untilNumbers('warns', upTo(10))
    await expect.poll(status).not.toContain('A value was cut.')
  })

  it('fails on a worker that lacks its secret, and says why it is there', async () => {
    const config = { 'connector.class': 'Numbers', password: `\${env:TEST_CONNECT_OTHER}` }
    process.env['TEST_CONNECT_OTHER'] = 'swordfish'
    await rig.connectors.create(caller, 'elsewhere', config, 'STOPPED')
    delete process.env['TEST_CONNECT_OTHER']
    await rig.connectors.resume(caller, 'elsewhere')
    const { tasks } = await rig.until('elsewhere', 'FAILED')
    assert.match(tasks[0]?.trace ?? '', /no such variable\nGive a worker/)
  })

  it('fails at its limit of memory', async ({ expect }) => {
    await rig.source('greedy', { 'fail.at': '0', failure: 'memory' })
    expect((await rig.until('greedy', 'FAILED')).tasks[0]?.trace).toBe(
      'it needs more than 192 MiB of memory (ottla.connect.memory.bytes)',
    )
  })

  it('writes only where its creator may, at each moment', async ({ expect }) => {
    const { connectors, broker } = rig
    await rig.source('guarded', { count: '100000', 'pause.ms': '10' })
    await broker.waitForRecords('guarded', { timeoutMs: 30_000 })
    denied.add(`${Operation.WRITE} guarded`)
    const { lastError } = await rig.until('guarded', 'FAILED')
    expect(lastError?.message).toBe('User:ANONYMOUS may not write to the topic guarded')
    await connectors.patch(caller, 'guarded', { topic: '_ottla_connectors' })
    await expect
      .poll(async () => (await rig.describe('guarded')).tasks[0]?.trace)
      .toMatch("only for Ottla's")
  })

  it('has one writer, which no open transaction of another connector holds up', async ({
    expect,
  }) => {
    const { client } = rig
    const entry = (next: number) => ({ kind: 'offset', id: PARTITION, value: { next } }) as const
    const first = await Writer.takeOver(client, 'fenced')
    const others = ['other', 'fenced'].map((name) => ({
      record: new Entries(name).recordOf(entry(99)),
      producer: new TransactionalProducer(client, { transactionalId: `ottla-connect-${name}` }),
    }))
    for (const { record, producer } of others) {
      await producer.init()
      await producer.begin()
      await (await producer.send(record)).delivery
      if (record === others[0]?.record) await first.commit({ entries: [entry(1)] })
    }
    const last = await Writer.takeOver(client, 'fenced')
    expect(last.entries.all('offset')).toEqual([entry(1)])
    await expect(first.commit({ entries: [entry(2)] })).rejects.toThrow(ProducerFencedError)
  })
})

it('a source whose offsets were deleted fails, and repeats no record', async ({
  expect,
  onTestFinished,
}) => {
  const rig = await startRig()
  onTestFinished(() => rig.close())
  const { client, connectors } = rig
  await rig.source('lost')
  await expect
    .poll(() => rig.describe('lost'))
    .toMatchObject({ progress: { counts: { written: 10 } } })
  await connectors.stop(caller, 'lost')
  await rig.until('lost', 'STOPPED')
  await alterConfigs(client, { type: ResourceType.topic, name: OFFSETS_TOPIC }, [
    { name: 'cleanup.policy', operation: 'set', value: 'delete' },
  ])
  await deleteRecords(client, [{ topic: OFFSETS_TOPIC, partition: 0, offset: -1 }])
  await connectors.resume(caller, 'lost')
  await expect
    .poll(async () => (await rig.describe('lost')).tasks[0])
    .toMatchObject({
      state: 'FAILED',
      trace: expect.stringContaining('The offsets of lost are lost'),
    })
  expect(await numbersIn(rig.broker, 'lost')).toEqual(upTo(10))
})
