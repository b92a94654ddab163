import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../src/embed/index.ts'
import { matchers } from '../../../src/embed/runners/matchers.ts'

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
  ])('does not find %j', async (expected) => {
    await expect(broker).not.toReceiveRecord('orders', expected)
    expect(await failure('orders', expected)).toContain('The only record, 0@0, differs:')
  })

  it('shows how the nearest of 10,000 records differs, on one screen', async () => {
    const records = Array.from({ length: 10_000 }, (_, id) => ({ value: { ...ORDER, id } }))
    await broker.produce('many', [...records, 'not JSON \u001b[2J'])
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
      /no such topic\n\nExpected.*\n {2}key: "a"$/,
    )
  })

  it('says that addresses are not a broker', async () => {
    const checking = expect({ brokers: broker.brokers }).toReceiveRecord('orders')
    await expect(checking).rejects.toThrow('needs what startBroker or startCluster resolves to')
  })

  it('decodes keys and values by their schemas', async () => {
    await broker.produce('typed', [{ key: 'ann', value: { sku: 'tea', n: 2 } }], {
      keySchema: { schema: '"string"' },
      valueSchema: {
        type: 'PROTOBUF',
        schema: 'syntax = "proto3"; message Item { string sku = 1; int32 n = 2; }',
      },
    })
    await expect(broker).toReceiveRecord('typed', { key: 'ann', valueContaining: { n: 2 } })
    await expect(broker).toReceiveRecord('typed', { value: expect.stringContaining('tea') })
    await expect(broker).not.toReceiveRecord('typed', {
      value: expect.not.objectContaining({ n: 2 }),
    })
    expect(await failure('typed', { key: 'bob' })).toContain('0@0  "ann": {"sku":"tea","n":2}')
  })
})
