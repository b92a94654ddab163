import { expect, it, onTestFinished } from 'vitest'
import { OPEN_ADMIN_PORT } from '../../../src/embed/admin/open-admin-port.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import { clientOf, started } from '../../unit/embed/billing.ts'

const [ID, NEXT_ID] = ['1234567890123456789', '1234567890123456790']
const RECORDS = '/topics/orders/records'

async function post(url: string, path: string, body: string) {
  const response = await fetch(`${url}/v1/test${path}`, { method: 'POST', body })
  return `${response.status} ${await response.text()}`
}

async function scene() {
  const broker = await started()
  const { url, close } = await broker[OPEN_ADMIN_PORT]()
  onTestFinished(close)
  return {
    broker,
    url,
    write: (record: string, more = '') => post(url, RECORDS, `{"records":[${record}]${more}}`),
    find: (where: string) => post(url, `${RECORDS}/wait`, `{"timeoutMs":0,"where":${where}}`),
  }
}

it('stores and compares each digit', async () => {
  const { broker, write, find } = await scene()
  const value = `{"id":${ID},"price":10.0,"items":[{"a":-0.50,"b":null}]}`
  await write(`{"key":${ID},"value":${value},"headers":{"at":${ID}},"partition":null}`)
  const [record] = await broker.records('orders')
  expect([record.key, record.value, record.headers[0].value].map(String)).toEqual([ID, value, ID])
  for (const [matching, other] of [
    [`{"key":${ID}}`, `{"key":${NEXT_ID}}`],
    [`{"key":"${ID}"}`, '{"key":null}'],
    [`{"value":${value}}`, `{"value":{"id":${ID}}}`],
    [`{"valueContaining":{"id":${ID}}}`, `{"valueContaining":{"id":${NEXT_ID}}}`],
    ['{"valueContaining":{"price":1e1}}', '{"valueContaining":{"price":100}}'],
    ['{"valueContaining":{"items":[{"a":-0.5}]}}', '{"valueContaining":{"items":[{"a":0.5}]}}'],
    ['{"valueContaining":{"items":[{"b":null}]}}', '{"valueContaining":{"items":[{"c":null}]}}'],
    ['{"valueContaining":"price"}', '{"valueContaining":"prize"}'],
    [`{"headers":{"at":${ID}}}`, `{"headers":{"to":${ID}}}`],
    ['{"partition":0}', '{"partition":1}'],
  ]) {
    expect(await find(matching), matching).toMatch(/^200/)
    expect(await find(other), other).toMatch(/^409 .*0 of 1 records/)
  }
  expect(await find('{"id":1}')).toMatch(/^400 .*has no field id/)
  expect(await write(`{"timestamp":${ID}}`)).toMatch(/^400 .*milliseconds/)
})

it.each([
  [
    'AVRO',
    '{"type":"record","name":"O","fields":[{"name":"id","type":"long"},{"name":"n","type":"int"}]}',
    ID,
  ],
  ['JSON', '{"type":"object","properties":{"n":{"type":"integer"}}}', ID],
  ['PROTOBUF', '"syntax = \\"proto3\\"; message O { int64 id = 1; int32 n = 2; }"', `"${ID}"`],
])('keeps each digit through a schema of %s', async (type, schema, id) => {
  const { write, find } = await scene()
  const more = `,"valueSchema":{"type":"${type}","schema":${schema}}`
  expect(await write(`{"value":{"id":${ID},"n":2.0}}`, more)).toMatch(/^200/)
  expect(await find(`{"valueContaining":{"id":${id}}}`)).toContain(`"valueJson":{"id":${id},`)
})

it('keeps each digit of a config', async () => {
  const { broker, url } = await scene()
  await post(url, '/topics', `{"topics":[{"name":"t","configs":{"retention.ms":${ID}}}]}`)
  const admin = await connected(clientOf(broker).admin())
  const resources = [{ type: 2, name: 't', configNames: ['retention.ms'] }]
  expect(JSON.stringify(await admin.describeConfigs({ resources }))).toContain(ID)
})

it('takes and gives raw bytes', async () => {
  const { broker, write, find } = await scene()
  const raw = {
    keyBase64: '/w==',
    valueBase64: 'AP/+',
    headers: [{ key: 'h', valueBase64: '/g==' }],
  }
  await write(JSON.stringify(raw))
  expect((await broker.records('orders'))[0].value).toEqual(Buffer.from([0, 255, 254]))
  expect(JSON.parse((await find('{"keyBase64":"/w=="}')).slice(4))).toMatchObject([raw])
  expect(await find('{"keyBase64":"/g=="}')).toMatch(/^409/)
  expect(await write('{"valueBase64":"a!"}')).toMatch(/^400 .*Base64/)
  expect(await write('{"value":"a","valueBase64":"/w=="}')).toMatch(/^400 .*both/)
})

it('refuses calls that would fill the heap, and goes on', async () => {
  const words = `serve --memory --host ${HOST} -p 0 --admin-port 0`.split(' ')
  const child = new OttlaProcess(words, '.', { NODE_OPTIONS: '--max-old-space-size=128' })
  onTestFinished(() => void child.process.kill())
  const { admin } = JSON.parse((await child.prints(/^\{.*"msg":"ready"\}$/m))[0])
  const produce = (count: number) =>
    post(
      admin,
      '/calls',
      JSON.stringify({ name: 'produce', arguments: ['orders', Array(count).fill('a')] }),
    )
  expect(await produce(4_000_000)).toMatch(/^400 .*JSON values/)
  expect(await produce(500_000)).toContain('make several calls')
  for (let call = 0; call < 5; call++) expect(await produce(60_000)).toMatch(/^200 \{"result"/)
  expect(await post(admin, `${RECORDS}/wait`, '')).toMatch(/^400 .*give a limit/)
  expect(await post(admin, `${RECORDS}/wait`, '{"limit":1}')).toMatch(/^200/)
})
