import { describe, expect, it } from 'vitest'
import { quietLogger } from '../../../../../src/env/quiet-logger.ts'
import { headerBytes } from '../../../../../src/services/connect/converters/java-text.ts'
import type { ConnectRecord } from '../../../../../src/services/connect/data/record.ts'
import { converterOf, prefixed, problemsOf, transformOf } from '../open-plugins.ts'
import { CHANGES, OUTBOX } from './change-events.ts'

const KEEPING_NULL = { 'replace.null.with.default': 'false' }
const plain = await converterOf('JsonConverter', { 'schemas.enable': 'false', ...KEEPING_NULL })

async function withoutSchema(record: ConnectRecord): Promise<ConnectRecord> {
  return { ...record, value: await plain.fromBytes('t', await plain.toBytes('t', record.value)) }
}

function shown(record: ConnectRecord | undefined): string {
  if (record === undefined) return 'dropped'
  const headers = record.headers.map(({ key, data }) => ` ${key}=${headerBytes(data)}`)
  return `${plain.toBytes('t', record.value)}${headers.join('')}`
}

describe.each([
  ['with schemas', async (record: ConnectRecord) => record],
  ['without schemas', withoutSchema],
])('%s', (_, prepare) => {
  const ROW = '{"id":1,"name":"b","state":null,"__deleted":"true"}'

  it.each([
    [{}, 'null', 'dropped'],
    [{ 'delete.tombstone.handling.mode': 'drop' }, 'dropped', 'dropped'],
    [{ 'delete.tombstone.handling.mode': 'rewrite-with-tombstone' }, ROW, 'null'],
    [{ 'drop.tombstones': 'false' }, 'dropped', 'null'],
    [{ 'delete.handling.mode': 'none' }, 'null', 'dropped'],
    [{ 'delete.handling.mode': 'rewrite' }, ROW, 'dropped'],
  ])('ExtractNewRecordState handles deletes by %o', async (config, deleted, tombstone) => {
    const transform = transformOf('ExtractNewRecordState', { ...config, ...KEEPING_NULL })
    const records = await Promise.all([CHANGES.delete, CHANGES.tombstone].map(prepare))
    expect(records.map(transform).map(shown)).toEqual([deleted, tombstone])
  })

  it('ExtractNewRecordState adds fields and headers, and leaves other records alone', async () => {
    const config = { 'add.fields': 'op, source.lsn:at, id', 'add.headers': 'table' }
    const transform = transformOf('ExtractNewRecordState', config)
    const row = transform(await prepare(CHANGES.update))!
    expect(shown(row)).toBe(
      '{"id":1,"name":"b","state":"paid","__op":"u","__at":1152921504606846977,"__id":null} __table=t',
    )
    expect(transform(row)).toBe(row)
    expect(transform(await prepare(CHANGES.create))?.value.schema).toBe(row.value.schema)
    const truncate = await prepare(CHANGES.truncate)
    expect(() => transform(truncate)).toThrow('TRUNCATE')
    for (const own of [{ 'ottla.drop.truncates': 'true' }, { 'delete.handling.mode': 'drop' }])
      expect(transformOf('ExtractNewRecordState', own)(truncate)).toBeUndefined()
  })

  it('EventRouter routes inserts, and warns of updates', async () => {
    const warnings: string[] = []
    const logger = { ...quietLogger, warn: (_: object, text: string) => void warnings.push(text) }
    const config = {
      'table.expand.json.payload': 'true',
      'table.fields.additional.placement': 'type:envelope:kind',
    }
    const transform = transformOf('EventRouter', config, logger)
    const event = transform(await prepare(OUTBOX.insert))
    expect(event).toMatchObject({
      topic: 'outbox.event.Order',
      key: { value: '7' },
      timestampMs: 9,
    })
    expect(shown(event)).toMatch(/^{"payload":{"id":9007199254740993,.*"kind":"Paid"} id=e1$/)
    expect(transform(await prepare(OUTBOX.update))).toBeUndefined()
    expect(warnings).toHaveLength(1)
  })

  it('EventRouter names the key of a column that is missing', async () => {
    const transform = transformOf('EventRouter', { 'route.by.field': 'kind' })
    const record = await prepare(OUTBOX.insert)
    expect(() => transform(record)).toThrow('no column "kind": name one that it has in route.by')
  })
})

describe('RegexRouter', () => {
  const renamed = (regex: string, replacement: string, topic: string) =>
    transformOf('RegexRouter', { regex, replacement })({ ...CHANGES.create, topic })?.topic

  it('renames only what matches whole, in linear time', () => {
    expect(renamed('db\\.\\w+\\.(.*)', '$1_copy', 'db.shop.orders')).toBe('orders_copy')
    expect(renamed('shop', 'x', 'db.shop.orders')).toBe('db.shop.orders')
    expect(renamed('(a+)+b', 'x', 'a'.repeat(249))).toHaveLength(249)
  })

  it.each([
    ['(?=a)', 'x', 'regex'],
    ['(a)', '$2', 'replacement'],
    ['(a)', 'x$', 'replacement'],
  ])('validation refuses %s with %s', (regex, replacement, key) => {
    const config = prefixed('transforms.r', { type: 'RegexRouter', regex, replacement })
    const problems = problemsOf({ transforms: 'r', ...config })
    expect(problems.map(({ key }) => key)).toEqual([`transforms.r.${key}`])
  })
})
