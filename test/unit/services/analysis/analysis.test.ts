import { randomBytes } from 'node:crypto'
import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { visitorOf } from '../console/visitor.ts'

let broker: Awaited<ReturnType<typeof startBroker>>

const range = <Each>(count: number, make: (index: number) => Each) =>
  Array.from({ length: count }, (_, index) => make(index))
/** Spreads consecutive numbers without a rhythm. */
const mixed = (index: number) => Math.imul(Math.imul(index, 0x9e3779b1) >>> 7, 0x85ebca6b) >>> 8
const run = (words: string, given = {}) =>
  tool(`topic analyze ${words} -b ${broker.bootstrapServers}`.split(' '), given)
const analysisOf = async (words: string) => JSON.parse((await run(`${words} -o json`)).stdout)
const fieldsOf = ({ fields }) => Object.fromEntries(fields.map((field) => [field.path, field]))
const create = (words: string) =>
  tool(`topic create ${words} -b ${broker.bootstrapServers}`.split(' '))

const order = (index: number) => {
  const customer = index % 2 === 0 ? 0 : mixed(index) % 50
  const address = { street: `Long Street ${customer}`, country: 'AT' }
  const items = range(2, (item) => ({ sku: `sku-${index}-${item}` }))
  return { key: `customer-${customer}`, value: { id: index, address, coupon: null, items } }
}
const orders = range(1_000, order)

beforeAll(async () => {
  broker = await startBroker({ console: true, topics: [{ name: 'orders', partitions: 4 }] })
  await broker.produce('orders', orders)
})

afterAll(() => broker.close())

describe('ottla topic analyze', () => {
  it('measures sizes, fields and skew of a whole topic exactly', async () => {
    const analysis = await analysisOf('orders')
    const sizes = orders.map(({ value }) => JSON.stringify(value).length).sort((a, b) => a - b)
    expect(analysis.sample).toMatchObject({ records: 1_000, isWhole: true })
    expect(analysis.sizes.value).toMatchObject({ median: sizes[499], max: sizes[999] })
    const fields = fieldsOf(analysis)
    const total = sizes.reduce((sum, size) => sum + size)
    expect(fields.coupon).toMatchObject({ bytes: 1_000 * '"coupon":null'.length, nullShare: 1 })
    expect(fields.coupon.share).toBeCloseTo(13_000 / total, 3)
    expect(fields.address).toMatchObject({ repeatShare: 1, isConstant: false })
    expect(fields['address.country'].isConstant).toBe(true)
    expect(fields.id.repeatShare).toBe(0)
    expect(fields['items[].sku']).toMatchObject({ occurrences: 2_000, repeatShare: null })
    const hot = orders.filter(({ key }) => key === 'customer-0').length
    expect(analysis.keys.distinct).toBe(new Set(orders.map(({ key }) => key)).size)
    expect(analysis.keys.mostFrequent[0]).toMatchObject({ key: 'customer-0', records: hot })
    expect(analysis.compaction.measuredSaving).toBeCloseTo(0.95, 2)
    expect(analysis.findings.join('\n')).toMatch(
      /zstd.*compaction would save 95 %.*null: coupon.*per key: address\..*Partition \d.*customer-0/s,
    )
  })

  it('foretells what the broker stores with a codec', async () => {
    await create('plain')
    await create('packed -c compression.type=gzip')
    for (const topic of ['plain', 'packed']) {
      for (let at = 0; at < 200; at += 10) await broker.produce(topic, orders.slice(at, at + 10))
    }
    const [plain, packed] = [await analysisOf('plain'), await analysisOf('packed')]
    const gzipOf = ({ compression }) => compression.savings.find(({ codec }) => codec === 'gzip')
    const saved = 1 - packed.partitions[0].bytes / plain.partitions[0].bytes
    expect(gzipOf(plain).sameBatches).toBeCloseTo(saved, 1)
    expect(gzipOf(plain).fullBatches).toBeGreaterThan(saved + 0.1)
    expect(packed.compression).toMatchObject({ inUse: { gzip: 1 }, recordsPerBatch: 10 })
    expect(gzipOf(packed).sameBatches).toBeCloseTo(0, 2)
  })

  it.each([
    ['scattered', 2, (index: number) => mixed(index) % 4_000],
    ['consecutive', 2, (index: number) => Math.floor(index / 5)],
    ['scattered', 50, (index: number) => mixed(index) % 2_000],
    ['consecutive', 50, (index: number) => Math.floor(index / 2)],
  ])(
    'estimates compaction for %s keys in %i partitions',
    { tags: 'system' },
    async (name, partitions, keyOf) => {
      const topic = name + partitions
      await create(`${topic} -p ${partitions}`)
      const records = range(20_000, (index) => ({ key: `${10_000 + keyOf(index)}`, value: 'v' }))
      await broker.produce(topic, records)
      const { sample, compaction } = await analysisOf(`${topic} --sample 3000`)
      expect(sample).toMatchObject({ records: 3_000, estimatedRecordsOfTopic: 20_000 })
      const truth = 1 - new Set(records.map(({ key }) => key)).size / records.length
      expect(Math.abs(compaction.estimatedSaving - truth)).toBeLessThan(0.06)
      expect(compaction.measuredSaving).toBeLessThanOrEqual(compaction.estimatedSaving)
    },
  )

  it('says of a count of keys that it is that of a sample', async () => {
    expect((await run('orders --sample 200')).stdout).toMatch(/^ +distinct in the sample +\d+$/m)
    expect((await run('orders')).stdout).not.toContain('in the sample')
  })

  it('foretells zstd for a large record that repeats itself from afar', async () => {
    await create('large')
    await create('large-packed -c compression.type=zstd')
    const value = randomBytes(75_000).toString('base64').repeat(5)
    for (const topic of ['large', 'large-packed']) await broker.produce(topic, [value])
    const [plain, packed] = [await analysisOf('large'), await analysisOf('large-packed')]
    const saved = 1 - packed.partitions[0].bytes / plain.partitions[0].bytes
    expect(plain.compression.savings[0].sameBatches).toBeCloseTo(saved, 2)
    expect(packed.compression.savings[0]).toMatchObject({ codec: 'zstd', sameBatches: 0 })
  })

  it('reads all of a compacted topic that fits into the sample', async () => {
    await create('sparse -p 2 -c cleanup.policy=compact -c segment.ms=1000')
    const records = range(3_000, () => ({ key: 'a', value: 'v', partition: 1 }))
    await broker.produce('sparse', records)
    await broker.clock.advance(2_000)
    await broker.produce('sparse', records.slice(0, 1))
    const compacted = async () => {
      await broker.clock.advance(15_000)
      return (await broker.records('sparse')).length
    }
    await expect.poll(compacted).toBeLessThan(3)
    const dense = range(500, (index) => ({ key: `${index}`, value: 'v', partition: 0 }))
    await broker.produce('sparse', dense)
    const { sample } = await analysisOf('sparse --sample 1000')
    expect(sample).toMatchObject({
      isWhole: true,
      records: (await broker.records('sparse')).length,
    })
  })

  it('tells the keys of Connect apart, and names the setting for its schemas', async () => {
    await create('changes')
    const schema = { type: 'struct', name: 'ä'.repeat(100) }
    const enveloped = (id: number) => ({ schema, payload: { id } })
    const records = range(20, (id) => ({ key: enveloped(id % 2), value: enveloped(id) }))
    await broker.produce('changes', records)
    const { keys, findings } = await analysisOf('changes')
    expect(keys.mostFrequent.map(({ key }) => key)).toEqual(
      range(2, (id) => `{"schema":{"type…äääää"},"payload":{"id":${id}}}`),
    )
    expect(findings.join()).toContain('schemas.enable=false')
  })

  it('names the fields within one that a producer has called undefined', async () => {
    await create('careless')
    const records = range(20, (id) => ({ value: { undefined: { id, note: null } } }))
    await broker.produce('careless', records)
    expect((await analysisOf('careless')).findings.join()).toContain('always null: undefined.note')
  })

  it('does not take enums, bytes and long integers of Protobuf for text', {
    tags: 'system',
  }, async () => {
    await create('proto')
    const schema = `syntax = "proto3"; enum State { NONE = 0; PAYMENT_HAS_BEEN_RECEIVED = 1; }
      message Order { int64 id = 1; State state = 2; string zip = 3; bytes token = 4;
        int32 unused = 5; }`
    const token = Buffer.alloc(60, 200).toString('base64')
    const value = { id: 1e12, state: 1, zip: '1234567890'.repeat(3), token }
    await broker.produce('proto', [{ value }], { valueSchema: { type: 'PROTOBUF', schema } })
    const fields = fieldsOf(await analysisOf('proto'))
    expect(fields).not.toHaveProperty('unused')
    for (const [name, bytes] of Object.entries({ id: 7, state: 2, zip: 32, token: 62 })) {
      expect(Math.abs(fields[name].bytes - bytes), name).toBeLessThanOrEqual(2)
    }
  })

  it('shares out the bytes of Avro among its fields', { tags: 'system' }, async () => {
    await create('typed')
    const fields = [
      { name: 'id', type: 'long' },
      { name: 'text', type: 'string' },
      { name: 'note', type: ['null', 'string'] },
    ]
    const records = range(20, (id) => ({ value: { id, text: 'x'.repeat(57), note: null } }))
    const valueSchema = { schema: { type: 'record', name: 'Typed', fields } }
    await broker.produce('typed', records, { valueSchema })
    const analysis = await analysisOf('typed')
    expect(analysis.values).toMatchObject({ decoded: 20, json: 0 })
    expect(fieldsOf(analysis)).toMatchObject({
      id: { bytes: 20 },
      text: { bytes: 20 * 58 },
      note: { bytes: 20, nullShare: 1 },
    })
  })

  it('leaves out aborted and open transactions', async () => {
    await create('paid')
    const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING })
    const createPartitioner = Partitioners.DefaultPartitioner
    const producer = kafka.producer({ transactionalId: 'paying', createPartitioner })
    await producer.connect()
    for (const outcome of ['abort', 'commit', 'open'] as const) {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'paid', messages: [{ value: `{"${outcome}":1}` }] })
      if (outcome !== 'open') await transaction[outcome]()
    }
    expect(Object.keys(fieldsOf(await analysisOf('paid')))).toEqual(['commit'])
    await producer.disconnect()
  })

  it('takes any value, and shows names and keys as text', { tags: 'system' }, async () => {
    await create('odd')
    const wide = Object.fromEntries(range(5_000, (index) => [`name${index}`, { index }]))
    const values = [
      null,
      '',
      '{broken',
      Buffer.from([0, 0, 0, 0, 9, 255]),
      `${'['.repeat(2_000)}${']'.repeat(2_000)}`,
      '\ufeff{ "a.b" : "\\"}" ,\r\n "\\u001b[2J": [ ], "größe": {} }',
      { wide },
    ]
    const keyed = values.map((value) => ({ key: Buffer.from([0x1b, 0xff]), value }))
    await broker.produce('odd', [...keyed, { value: '1' }])
    const analysis = await analysisOf('odd')
    expect(analysis.values).toMatchObject({ json: 3, other: 4, tombstones: 1 })
    expect(fieldsOf(analysis)).toMatchObject({
      '"a.b"': { bytes: 13 },
      größe: { bytes: 13 },
      'wide.*': { occurrences: 4_700 },
    })
    const { stdout } = await run('odd --all', { isTerminal: true, variables: { NO_COLOR: '1' } })
    expect(stdout).toContain('0x1bff')
    expect(stdout).not.toContain('\x1b')
  })

  it('says so if a topic is empty or missing', async () => {
    await create('empty -p 3')
    expect(await run('empty')).toMatchObject({ stdout: 'empty has no committed records\n' })
    expect(await run('missing')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('missing'),
    })
    expect((await run('empty --sample 5000001')).stderr).toContain('at most 5000000')
  })
})

it('the console has the same analysis', async () => {
  const { get } = visitorOf(broker.consoleUrl)
  expect(await get('topics/orders/analysis')).toEqual(await analysisOf('orders'))
  expect(await get('topics/missing/analysis')).toMatch(/^404 /)
  expect(await get('topics/_ottla_subscriptions/analysis')).toMatch(/^403 /)
})
