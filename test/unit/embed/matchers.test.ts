import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { matchers } from '../../../src/embed/runners/matchers.ts'
import { finishMatchers } from '../../../src/embed/runners/unawaited.ts'
import { connected } from '../../connected.ts'

expect.extend(matchers)

const AT_ONCE = { timeoutMs: 0 }
const ORDER = { id: 7, customer: { name: 'ann', city: 'Oslo' }, items: [{ sku: 'tea', n: 2 }] }

let broker: EmbeddedBroker
beforeAll(async () => {
  broker = await startBroker()
  await broker.produce('orders', [{ key: { id: 7 }, value: ORDER, headers: { from: 'shop' } }])
})
afterAll(() => broker.close())

function failure(topic: string, expected: object): Promise<string> {
  return expect(broker)
    .toReceiveRecord(topic, expected, AT_ONCE)
    .then(
      () => 'it passed',
      ({ message }: Error) => message,
    )
}

describe('toReceiveRecord', () => {
  it.each([
    { value: ORDER, key: { id: 7 } },
    { value: JSON.stringify(ORDER), key: '{"id":7}' },
    { value: expect.objectContaining({ id: 7 }) },
    { valueContaining: { customer: { city: 'Oslo' }, items: [{ sku: 'tea' }] } },
    {
      valueContaining: { id: expect.any(Number), items: expect.arrayContaining([ORDER.items[0]]) },
    },
    { valueContaining: 'Oslo', headers: { from: expect.stringMatching(/^sh/) } },
    { valueContaining: /"n":\d/g },
    { headers: { from: /^sh/g } },
    { key: new TextEncoder().encode('{"id":7}'), headers: { from: Buffer.from('shop') } },
    { headers: expect.objectContaining({ from: 'shop' }), partition: expect.any(Number) },
    { valueContaining: Buffer.from('Oslo'), key: expect.stringMatching(/"id":\d/) },
  ])('finds %j', async (expected) => {
    await expect(broker).toReceiveRecord('orders', expected, AT_ONCE)
  })

  it.each([
    { value: { id: 7 } },
    { value: null },
    { value: expect.not.objectContaining({ id: 7 }) },
    { value: expect.objectContaining({ customer: { name: 'ann' } }) },
    { valueContaining: { customer: { city: 'Rome' } } },
    { valueContaining: { items: [] } },
    { valueContaining: { constructor: expect.anything() } },
    { valueContaining: 'Rome' },
    { valueContaining: Buffer.from('Rome') },
    { headers: { to: 'shop' } },
    { headers: { from: /^hop/ } },
    { headers: { to: /.*/ } },
  ])('does not find %j', async (expected) => {
    await expect(broker).not.toReceiveRecord('orders', expected, { quietMs: 0 })
    expect(await failure('orders', expected)).toContain('The only record, 0@0, differs:')
  })

  it.each([
    [{ id: 7 }, 'belongs in { value }'],
    [7, 'belongs in { value }'],
    ['tea', 'belongs in { value }'],
    [[{ value: ORDER }], 'belongs in { value }'],
    [expect.objectContaining({ id: 8 }), 'is a matcher'],
    [{ vaule: ORDER }, 'did you mean value?'],
    [{ value: undefined }, 'has only undefined in value'],
    [{ value: /Oslo/ }, 'use expect.stringMatching'],
    [{ value: Promise.resolve(ORDER) }, 'await it first'],
    [{ valueContaining: { at: new Date() } }, 'has a Date in valueContaining.at'],
    [{ valueContaining: () => true }, 'waitForRecords with { where }'],
    [{ headers: new Map([['from', 'bank']]) }, 'not a Map'],
    [{ headers: { attempt: 1 } }, 'must be a string'],
    [{ partition: '0' }, 'must be a whole number'],
  ])('refuses %o, also with not', async (expected, reason) => {
    await expect(expect(broker).toReceiveRecord('orders', expected)).rejects.toThrow(reason)
    await expect(expect(broker).not.toReceiveRecord('orders', expected)).rejects.toThrow(reason)
  })

  it('with not, watches for as long as it is told', async () => {
    await broker.createTopics(['late'])
    const alone = { topics: ['late'], quietMs: 0 }
    await expect(broker).not.toReceiveRecord('late', {}, { timeoutMs: 1, ...alone })
    const watching = expect(broker).not.toReceiveRecord('late', {}, { timeoutMs: 30_000, count: 2 })
    const failing = expect(watching).rejects.toThrow('has such a record at 0@0')
    await broker.produce('late', ['a'])
    await expect(broker).not.toReceiveRecord('late', {}, { count: 2, ...alone })
    await broker.produce('late', ['b'])
    await failing
  })

  it('that the test has not awaited fails at its end', async () => {
    const forgotten = expect(broker).toReceiveRecord('orders', { key: 'a' }, { timeoutMs: 1 })
    const failing = expect(forgotten).rejects.toThrow()
    await expect(finishMatchers(broker)).rejects.toThrow('the test has no await before it')
    await failing
    await finishMatchers(broker)
  })

  it('shows how the nearest of 10,000 records differs, on one screen', {
    tags: 'system',
  }, async () => {
    const records = Array.from({ length: 10_000 }, (_, id) => ({ value: { ...ORDER, id } }))
    await broker.produce('many', [...records, 'not JSON \u001b[2J'])
    expect(await broker.records('many')).toHaveLength(10_001)
    const valueContaining = { id: 4_321, customer: { name: 'bob' }, paid: true }
    const lines = (await failure('many', { valueContaining })).split('\n')
    expect(lines.slice(10)).toEqual([
      '  0@10000  null: not JSON .[2J',
      '',
      'Expected a record with',
      '  valueContaining: {"id":4321,"customer":{"name":"bob"},"paid":true}',
      'The nearest of 10001, 0@4321, differs:',
      '  field                expected  found',
      '  value.customer.name  "bob"     "ann"',
      '  value.paid           true      (nothing)',
    ])
  })

  it('says what was expected of a topic that does not exist', async () => {
    expect(await failure('none', { key: 'a' })).toMatch(
      /no such topic\n.*subscribes\n\nExpected.*\n {2}key: "a"$/,
    )
  })

  it('says that addresses are not a broker', async () => {
    const checking = expect({ brokers: broker.brokers }).toReceiveRecord('orders')
    await expect(checking).rejects.toThrow('needs what startBroker or startCluster resolves to')
  })

  it('decodes keys and values by their schemas', { tags: 'system' }, async () => {
    await broker.produce('typed', [{ key: 'ann', value: { sku: 'tea', n: 2 } }], {
      keySchema: { schema: '"string"' },
      valueSchema: {
        type: 'PROTOBUF',
        schema: 'syntax = "proto3"; message Item { string sku = 1; int32 n = 2; }',
      },
    })
    await expect(broker).toReceiveRecord('typed', { key: 'ann', valueContaining: { n: 2 } })
    await expect(broker).toReceiveRecord('typed', { value: expect.stringContaining('tea') })
    const other = { value: expect.not.objectContaining({ n: 2 }) }
    await expect(broker).not.toReceiveRecord('typed', other, AT_ONCE)
    expect(await failure('typed', { key: 'bob' })).toContain('0@0  "ann": {"sku":"tea","n":2}')
  })
})

describe('toHaveCaughtUp', () => {
  it('covers a topic that the group reads, but has committed nothing of', async () => {
    await broker.produce('quick', ['a'])
    await broker.produce('slow', ['b'])
    const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
    const consumer = await connected(kafka.consumer({ groupId: 'both', maxWaitTimeInMs: 10 }))
    await consumer.subscribe({ topics: ['quick', 'slow'], fromBeginning: true })
    await consumer.run({ autoCommit: false, eachMessage: async () => {} })
    await consumer.commitOffsets([{ topic: 'quick', partition: 0, offset: '1' }])
    await expect(broker.caughtUp('both', AT_ONCE)).rejects.toThrow('slow-0 at 0 of 1')
    await consumer.commitOffsets([{ topic: 'slow', partition: 0, offset: '1' }])
    await expect(broker).toHaveCaughtUp('both', AT_ONCE)
  })
})

it('no matcher passes with not where it could not look', async () => {
  const closed = await startBroker({ topics: ['orders'] })
  await closed.close()
  await expect(expect(closed).not.toHaveCaughtUp('g')).rejects.toThrow('the broker is closed')
  await expect(expect(closed).not.toReceiveRecord('orders')).rejects.toThrow('the broker is closed')
  const misspelt = 'there is no topic order; did you mean orders?'
  const looking = expect(broker).not.toReceiveRecord('order', {}, { quietMs: 0, ignore: ['*'] })
  await expect(looking).rejects.toThrow(misspelt)
  await expect(expect(broker).not.toHaveCaughtUp('g', { topic: 'order' })).rejects.toThrow(misspelt)
})
