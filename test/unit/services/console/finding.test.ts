import { afterAll, beforeAll, expect, it } from 'vitest'
import { type EmbeddedBroker, startBroker } from '../../../../src/embed/index.ts'
import type { RecordsData } from '../../../../src/services/console/record-data.ts'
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
