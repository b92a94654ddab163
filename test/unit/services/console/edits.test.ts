import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest'
import { withSecretOptionsOf } from '../../../../src/base/secrets.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import type { SettingData } from '../../../../src/services/console/data.ts'
import { inFormWords } from '../../../../src/services/console/page/forms/webhook-words.ts'
import type { QueryData } from '../../../../src/services/sql/data.ts'
import { visitorOf } from './visitor.ts'

const STALE = /^409 .* has been changed since you opened this form; nothing is saved/
const SLOW = { timeout: 120_000 }

let broker: EmbeddedBroker
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  broker = await startBroker({
    ...{ console: true, schemaRegistry: true, http: true, connect: true, sql: true },
    topics: ['orders'],
    properties: { 'ottla.console.write': true },
  })
  web = visitorOf(`${broker.consoleUrl}`)
})

afterAll(() => broker.close())

const settingOf = async (topic: string, name: string) =>
  (await web.get(`topics/${topic}`)).settings.find((each: SettingData) => each.name === name).value

describe('a continuous query', SLOW, () => {
  const script = (least: number) =>
    `CREATE TABLE orders (total INT);\nINSERT INTO large SELECT total FROM orders WHERE total > ${least};`
  const listed = async (name: string): Promise<QueryData | undefined> =>
    (await web.get('queries')).find((each: QueryData) => each.name === name)

  it('is created, stopped, started and deleted', async () => {
    const query = { name: 'big', sql: script(1) }
    expect(await web.post('queries', query)).toMatchObject({ isChanged: true })
    expect(await web.post('queries', query)).toMatchObject({ isChanged: false })
    expect(await web.post('queries', { ...query, sql: script(2) })).toMatch(
      /^409 .*“Edit the script”/,
    )
    expect(await web.post('queries', { name: 'bad', sql: 'SELEC' })).toMatch(/^400 /)
    expect(await web.post('queries/big/stop')).toMatchObject({ state: 'stopped' })
    await web.post('topics/orders/records', { value: '{"total":5}' })
    await web.post('queries/big/start')
    const written = async () => (await listed('big'))?.counts.written
    await expect.poll(written, { timeout: 60_000 }).toBe(1)
    expect(await web.delete('queries/big')).toEqual({})
    expect(await listed('big')).toBeUndefined()
  })

  it('keeps the first of two edits, also if they come at once', async () => {
    const basis = script(1)
    await web.post('queries', { name: 'shared', sql: basis })
    await web.post('queries/shared/stop')
    const edits = [2, 3].map((least) => web.post('queries/shared', { sql: script(least), basis }))
    const answers = await Promise.all(edits)
    const winner = answers.findIndex((each) => each.isChanged)
    expect(answers[1 - winner]).toMatch(STALE)
    expect(await web.post('queries/shared', { sql: basis, basis })).toMatch(STALE)
    expect((await listed('shared'))?.sql).toBe(script(2 + winner))
    const hidden = `SET 'password' = '[hidden]';\n${basis}`
    expect(await web.post('queries/shared', { sql: hidden })).toMatch(/^400 .*password needs its/)
  })
})

it('an edited script gets back the secrets that the console has hidden', () => {
  const lacking = (key: string) => expect.fail(key)
  const edited = `WITH ('password' = '[hidden]', 'topic' = 'b')`
  const stored = `WITH ('password' = 'it''s $&', 'topic' = 'a')`
  expect(withSecretOptionsOf(stored, edited, lacking)).toBe(stored.replace(`'a'`, `'b'`))
  expect(() => withSecretOptionsOf(`${stored} 'password' = 'x'`, edited, lacking)).toThrow(
    'password',
  )
})

it('a connector is created from properties, and keeps the first of two edits', SLOW, async () => {
  const folder = pathToFileURL(mkdtempSync(join(inject('sharedFolder'), 'lake-'))).href
  const properties = (size: number) => `# As in the guide.
connector.class=io.confluent.connect.s3.S3SinkConnector
topics=orders
store.url=${folder}
format.class=io.confluent.connect.s3.format.json.JsonFormat
flush.size=${size}`
  const create = (config: string) => web.post('connectors', { name: 'lake', config })
  expect(await create(`name=other\n${properties(1)}`)).toMatch(/^400 .*leave the name out/)
  expect(await create('{"topics": ')).toMatch(/^400 the config cannot be read: /)
  expect(await create('['.repeat(100_000))).toMatch(/^400 the config /)
  expect(await create(properties(1))).toEqual({})
  await web.post('connectors/lake/pause')
  const path = 'connectors/lake/config'
  const basis = await web.get(path)
  expect(await web.post(path, { config: properties(2), basis })).toEqual({})
  expect(await web.post(path, { config: JSON.stringify(basis), basis })).toMatch(STALE)
  expect(await web.get(path)).toMatchObject({ 'flush.size': '2' })
  await web.delete('connectors/lake')
})

describe('a webhook', () => {
  const url = (path: string) => `${broker.httpUrl}/${path}`

  it('keeps the first of two edits, also of what its page does not show', async () => {
    await web.post('topics', { name: 'silent' })
    await web.post('webhooks', { name: 'crm', topic: 'silent', url: url('a') })
    const { revision: basis } = await web.get('webhooks/crm')
    await web.post('webhooks/crm/pause')
    expect(await web.post('webhooks/crm', { url: url('b'), basis })).toEqual({})
    expect(await web.post('webhooks/crm', { url: url('c'), basis })).toMatch(STALE)
    expect((await broker.subscriptions.describe('crm')).url).toBe(url('b'))
  })

  it('is refused in the words of its form', async () => {
    await web.post('topics', { name: 'quiet' })
    const valid = { name: 'new', topic: 'quiet', url: url('a') }
    await web.post('webhooks', { ...valid, name: 'keyed', headers: { token: 'a' } })
    const answers = [
      await web.post('webhooks', { ...valid, maxAttempts: 'many' }),
      await web.post('webhooks', { ...valid, url: 'ftp://127.0.0.1' }),
      await web.post('webhooks', { ...valid, deadLetterTopic: 'quiet' }),
      await web.post('webhooks', { ...valid, name: 'keyed' }),
      await web.post('webhooks/keyed', { url: url('b') }),
    ]
    expect(answers.map((answer) => inFormWords(answer.slice('400 '.length)))).toEqual([
      'Attempts must be a whole number from 1 to 10000, or the word unlimited',
      expect.stringMatching(/^URL must /),
      'Topic for dead letters must differ from Topic',
      'there is a webhook keyed already',
      'Headers must be given again with another URL; or tick “Remove the present headers”',
    ])
  })
})

describe('a subject', () => {
  const register = (name: string, schema: string) => web.post('schemas', { name, schema })

  it('says which version has a schema that is registered again', async () => {
    expect(await register('again', '"int"')).toEqual({ version: 1, latest: 1, isNew: true })
    expect(await register('again', '"long"')).toEqual({ version: 2, latest: 2, isNew: true })
    expect(await register('again', '"int"')).toEqual({ version: 1, latest: 2, isNew: false })
  })

  it('keeps the first of two edits of its compatibility', async () => {
    await register('level', '"int"')
    const { compatibility: basis } = await web.get('schemas/level')
    expect(await web.post('schemas/level', { compatibility: 'FULL', basis })).toEqual({})
    expect(await web.post('schemas/level', { compatibility: 'NONE', basis })).toMatch(STALE)
    expect(await web.get('schemas/level')).toMatchObject({ compatibility: 'FULL' })
  })
})

describe('the settings of a topic', () => {
  const name = 'retention.ms'

  it('take durations, and keep the first of two edits', async () => {
    await web.post('topics', { name: 'kept', settings: [{ name, value: '3d' }] })
    const basis = await settingOf('kept', name)
    expect(basis).toBe('259200000')
    const edit = (value: string) =>
      web.post('topics/kept/settings', { settings: [{ name, value, basis }] })
    expect(await edit('4d')).toEqual({})
    expect(await edit('1h')).toMatch(STALE)
    expect(await settingOf('kept', name)).toBe('345600000')
  })

  it('are checked by their preview, as is a trim', async () => {
    const settings = [{ name: 'cleanup.policy', value: 'compact' }]
    await web.post('topics', { name: 'table', settings })
    const preview = (value: string) =>
      web.get(`topics/table/settings?setting=${name}&value=${value}`)
    const before = await settingOf('table', name)
    expect(await preview('1h')).toEqual({ value: '3600000' })
    expect(await preview('soon')).toMatch(/^400 .*retention\.ms/)
    expect(await settingOf('table', name)).toBe(before)
    expect(await web.get('topics/table/trim?to=latest')).toMatch(/^400 .*cleanup.policy has delete/)
  })
})
