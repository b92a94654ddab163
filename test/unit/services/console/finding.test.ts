import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import { type EmbeddedBroker, startBroker } from '../../../../src/embed/index.ts'
import type { RecordsData } from '../../../../src/services/console/record-data.ts'
import { composed } from '../../../../src/services/console/text-match.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { visitorOf } from './visitor.ts'

let broker: EmbeddedBroker
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  const properties = { 'ottla.console.write': true }
  broker = await startBroker({ console: true, schemaRegistry: true, properties })
  web = visitorOf(`${broker.consoleUrl}`)
})

afterAll(() => broker.close())

/** Resolves to the offsets of the records that a query finds, or to its refusal. */
async function found(topic: string, query: Readonly<Record<string, string>>) {
  const asked = new URLSearchParams({ from: 'oldest', ...query })
  const page: RecordsData | string = await web.get(`topics/${topic}/records?${asked}`)
  return typeof page === 'string' ? page : page.records.map(({ offset }) => offset)
}

it('finds and copies the fields of Protobuf that have their default values', async () => {
  const schema = `syntax = "proto3"; enum State { NEW = 0; PAID = 1; }
    message Order { State st = 1; int32 qty = 2; bool rush = 3; optional int32 tip = 4; }`
  await broker.produce('proto', [{ value: {} }, { value: { st: 'PAID', qty: 2, tip: 0 } }], {
    valueSchema: { type: 'PROTOBUF', schema },
  })
  expect(await found('proto', { field: 'st', value: 'NEW' })).toEqual([0])
  expect(await found('proto', { field: 'qty', value: '0' })).toEqual([0])
  expect(await found('proto', { field: 'qty', is: 'lt', value: '2' })).toEqual([0])
  expect(await found('proto', { field: 'rush', value: 'false' })).toEqual([0, 1])
  expect(await found('proto', { field: 'tip', value: '0' })).toEqual([1])
  expect((await web.get('topics/proto/records/0/0/copy')).value).toMatchObject({
    text: '{"st":"NEW","qty":0,"rush":false}',
    schema: { isExact: true },
  })
  // An analysis shares out the stored bytes, of which such fields have none.
  expect(JSON.stringify(await web.get('topics/proto/analysis'))).not.toContain('rush')
})

describe('the value of a filter', () => {
  const TOTALS = [5, 20, 150, 2500, -7.5]

  beforeAll(async () => {
    // A string stands for a 64-bit integer of Protobuf, or for a decimal.
    const orderOf = (total: number, at: number) => ({
      total,
      text: `${total}`,
      day: `2030-01-0${at + 1}`,
      label: at === 0 ? '1,000' : 'other',
      isPaid: at === 0,
    })
    await broker.produce(
      'totals',
      TOTALS.map(orderOf).map((value) => ({ value })),
    )
  })

  it.each([
    ['gt', '100 ', [2, 3]],
    ['gt', '\u00a0100\u200e', [2, 3]],
    ['gt', '+100', [2, 3]],
    ['gt', '0100', [2, 3]],
    ['gt', '100.', [2, 3]],
    ['gt', '１００', [2, 3]],
    ['gt', '149.99999999999999999', [2, 3]],
    ['lt', '.5', [4]],
    ['lt', '−7', [4]],
    ['eq', ' 20 ', [1]],
    ['eq', '20.00', [1]],
    ['eq', '020', []],
    ['ne', '20 ', [0, 2, 3, 4]],
  ])('is a number in %s %j', async (is, value, offsets) => {
    for (const field of ['total', 'text']) {
      expect(await found('totals', { field, is, value })).toEqual(offsets)
    }
  })

  it.each([
    ...['1,000', '99,5', '1.000,5', '1,000.5', '1.000.000', '1 000', '1\u202f000', "1'000"],
    ...['1,00,000', '$100', '100 €', '5%', '(100)', '100-'],
  ])('is refused as %j', async (value) => {
    for (const is of ['gt', 'le', 'eq', 'ne']) {
      for (const field of ['total', 'text']) {
        expect(await found('totals', { field, is, value })).toContain(
          `400 ${field} cannot be compared with "${value}": write a number like`,
        )
      }
    }
    expect(await found('totals', { field: 'label', is: 'gt', value })).toMatch(/^400 /)
  })

  it.each(['1k', '100 EUR', '2030-01-03'])('has no order with numbers as %j', async (value) => {
    expect(await found('totals', { field: 'total', is: 'gt', value })).toMatch(/^400 total cannot/)
  })

  it('orders dates beside a stray 0, and needs to be there', async () => {
    const whens = ['2030-02-01', 0, '2030-03-01']
    await broker.produce(
      'mixed',
      whens.map((when) => ({ value: { when } })),
    )
    expect(await found('mixed', { field: 'when', is: 'gt', value: '2030-02-15' })).toEqual([2])
    expect(await found('mixed', { field: 'when', is: 'gt', value: '' })).toMatch(/^400 when needs/)
  })

  it('stays a text for a field with texts', async () => {
    expect(await found('totals', { field: 'day', is: 'gt', value: '2030-01-03 ' })).toEqual([3, 4])
    expect(await found('totals', { field: 'label', value: '1,000' })).toEqual([0])
    expect(await found('totals', { field: 'isPaid', value: 'TRUE' })).toEqual([0])
  })
})

it('finds a text that was typed with blanks at its ends, or with accents in the other form', async () => {
  const names = ['Rene\u0301e', 'Ren\u00e9e', 'Renee', 'a b']
  await broker.produce('names', [
    ...names.map((name, at) => ({ value: { id: `A-${at}`, name } })),
    { value: String.raw`{"id":"B\/4","name":"Rene\u0301e"}`, headers: { trace: 'x' } },
  ])
  for (const value of ['Ren\u00e9e', 'Rene\u0301e ']) {
    expect(await found('names', { search: value.toUpperCase() })).toEqual([0, 1, 4])
    expect(await found('names', { search: `"name": "${value.trim()}"` })).toEqual([0, 1, 4])
    for (const is of ['eq', 'has']) {
      expect(await found('names', { field: 'name', is, value })).toEqual([0, 1, 4])
    }
  }
  for (const value of ['A-2 ', '\tA-2', '\u200bA-2\u00a0']) {
    expect(await found('names', { search: value })).toEqual([2])
    expect(await found('names', { field: 'id', value })).toEqual([2])
  }
  expect(await found('names', { field: 'id', value: 'B/4' })).toEqual([4])
  expect(await found('names', { field: 'id', is: 'ne', value: 'A-2' })).toEqual([0, 1, 3, 4])
  expect(await found('names', { search: 'trace ' })).toEqual([4])
  expect(await found('names', { field: 'name', is: 'has', value: ' ' })).toEqual([3])
})

it('leaves a pile of accents as it is, which would take quadratic time to normalize', () => {
  const piled = `e${'\u0301\u0316'.repeat(16)}`
  expect([composed(piled), composed('e\u0301')]).toEqual([piled, '\u00e9'])
})

it('counts what an export has, without markers and aborted records', async () => {
  await broker.createTopics([{ name: 'ledger', partitions: 1 }])
  const cluster = await clusterClient(broker.bootstrapServers)
  onTestFinished(() => cluster.close())
  const producer = new TransactionalProducer(cluster, { transactionalId: 'bank' })
  await producer.init()
  for (const [at, end] of (['commit', 'abort', 'commit'] as const).entries()) {
    await producer.begin()
    await (await producer.send({ topic: 'ledger', key: null, value: Buffer.from(`e${at}`) }))
      .delivery
    await producer[end]()
  }
  const size = (query: string) => web.get(`topics/ledger/export-size?${query}`)
  await expect.poll(() => size('count=true')).toEqual({ offsets: 6, records: 2 })
  expect(await size('count=true&search=e2')).toEqual({ offsets: 6, records: 1 })
  expect(await size('')).toEqual({ offsets: 6 })
})

it('counts each record of a search once, over all its pages', async () => {
  await broker.createTopics([{ name: 'counted', partitions: 3 }])
  const values = Array.from({ length: 900 }, (_, at) => (at % 7 === 0 ? 'needle' : 'hay'))
  await broker.produce(
    'counted',
    values.map((value, at) => ({ value, partition: at % 3 })),
  )
  for (const [first, next] of [
    ['newest', 'before'],
    ['oldest', 'after'],
  ]) {
    let [from, scanned, isComplete] = [first, 0, false]
    while (!isComplete) {
      const page: RecordsData = await web.get(`topics/counted/records?search=needle&from=${from}`)
      scanned += page.scanned
      expect(scanned + page.left).toBe(900)
      from = `${next}:${page.position}`
      isComplete = page.isComplete
    }
  }
})
