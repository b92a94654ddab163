import { readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createAcls } from '../../../../src/client/acls.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { Publisher, type RecordToPublish } from '../../../../src/client/publisher.ts'
import type { ReceivedRecord } from '../../../../src/client/received-records.ts'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { createTopic, deleteTopics } from '../../../../src/client/topics.ts'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import { describeTransaction } from '../../../../src/client/transactions.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'
import { committedRanges } from '../../../../src/services/console/ranges.ts'
import { scan } from '../../../../src/services/console/record-scan.ts'
import { MARKS_TOPIC } from '../../../../src/services/console/redrive-marks.ts'
import { letterTopic, sendLetters } from '../../../../src/services/console/redrive-steps.ts'
import { inTransaction } from '../../../../src/services/console/redrive-transaction.ts'
import { groupOf } from '../../../../src/services/webhooks/subscription.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { OttlaProcess } from '../../cli/process.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { letterHeaders, visitorOf } from './visitor.ts'

const SPRING: Record<string, Record<string, string>> = JSON.parse(
  readFileSync(new URL('spring-letters.json', import.meta.url), 'utf8'),
)
const SLOW = { timeout: 120_000 }

let broker: EmbeddedBroker
let cluster: KafkaClient
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  broker = await startBroker({ console: true, properties: { 'ottla.console.write': true } })
  cluster = await clusterClient(broker.bootstrapServers)
  web = visitorOf(`${broker.consoleUrl}`)
})

afterAll(async () => {
  cluster.close()
  await broker.close()
})

const ottla = (line: string) => tool([...line.split(' '), '-b', broker.bootstrapServers])
const numbered = (count: number) => Array.from({ length: count }, (_, at) => `${at}`)
const headersOf = (texts: Record<string, string>, encoding: BufferEncoding = 'utf8') =>
  Object.entries(texts).map(([key, text]) => ({ key, value: Buffer.from(text, encoding) }))

/** Returns a letter of a share group. Its key would not choose its partition. */
function letter(topic: string, text: string, partition = 0, group?: string): RecordToPublish {
  const headers = letterHeaders(topic, partition, 0, group).map(({ name, value }) => ({
    key: name,
    value: Buffer.from(value),
  }))
  return { key: Buffer.from(`key ${partition}`), value: Buffer.from(text), headers, partition: 0 }
}

async function add(topic: string, records: readonly RecordToPublish[], client = cluster) {
  const publisher = new Publisher(client)
  for (let at = 0; at < records.length; at += 2_000) {
    const outcomes = await publisher.publish(topic, records.slice(at, at + 2_000))
    expect(outcomes.filter((each) => each instanceof Error)).toEqual([])
  }
  publisher.close()
}

/** Creates the topic with three partitions, and `NAME.dead` with these letters. */
async function withLetters(name: string, letters: readonly RecordToPublish[], configs = {}) {
  await createTopic(cluster, { name, partitionCount: 3, configs: new Map(Object.entries(configs)) })
  await createTopic(cluster, { name: `${name}.dead`, partitionCount: 1 })
  await add(`${name}.dead`, letters)
}

/** Resolves to the committed records, once no transaction is open in the topic. */
async function committed(topic: string): Promise<ReceivedRecord[]> {
  const dead = topic === MARKS_TOPIC ? undefined : `ottla-redrive-${topic}.dead`
  if (dead !== undefined) {
    const state = async () => (await describeTransaction(cluster, dead))?.state ?? ''
    await expect.poll(state).not.toMatch(/Ongoing|Prepare/)
  }
  const ranges = await committedRanges(cluster, topic, new URLSearchParams())
  return (await Array.fromAsync(scan(cluster, topic, ranges))).flatMap(({ records }) => records)
}

const valuesOf = async (topic: string) => (await committed(topic)).map(({ value }) => `${value}`)

/** Counts the offsets of a topic, which a consumer of uncommitted records may all get. */
async function offsetsIn(topic: string): Promise<number> {
  const { partitions } = await web.get(`topics/${topic}`)
  return partitions.reduce((sum: number, each: { endOffset: number }) => sum + each.endOffset, 0)
}

describe('a letter goes back without the headers of its writer', () => {
  const own = { key: Buffer.from('ann'), value: Buffer.from('tea') }
  const trace = headersOf({ trace: 't-1' })

  it('from Spring Kafka, with and without retry topics', async () => {
    const writers = ['DeadLetterPublishingRecoverer', 'DeadLetterPublishingRecovererFactory']
    const letters = writers.map((name) => ({ ...own, headers: headersOf(SPRING[name]!, 'hex') }))
    await withLetters('orders', letters)
    const origin = { topic: 'orders', partition: 2, offset: 5_000_000_000 }
    expect((await web.get('topics/orders.dead/records')).records).toMatchObject([
      { origin },
      { origin },
    ])
    expect(await ottla('redrive orders.dead')).toMatchObject({
      code: 0,
      stdout: 'sent 2 dead letters of orders.dead back\n',
    })
    const back = { ...own, partition: 2, headers: trace }
    expect(await committed('orders')).toMatchObject([back, back])
  })

  it('from Connect, also a tombstone, and to the last of two origins', async () => {
    const added = headersOf({
      '__connect.errors.topic': 'sunk',
      '__connect.errors.partition': '1',
      '__connect.errors.offset': '7',
      '__connect.errors.stage': 'VALUE_CONVERTER',
    })
    const earlier = letter('elsewhere', '').headers ?? []
    await withLetters('sunk', [
      { ...own, headers: [...trace, ...added] },
      { key: null, value: null, headers: added },
      { ...own, headers: [...earlier, ...added] },
      { ...own, headers: headersOf({ CloudPubSubDeadLetterSourceSubscription: 'billing' }) },
      { ...own, headers: headersOf({ ...SPRING['DeadLetterPublishingRecoverer'] }) },
    ])
    expect((await ottla('redrive sunk.dead --dry-run')).stdout).toMatch(/LETTERS\nsunk +3\n$/)
    expect(await committed('sunk')).toEqual([])
    await ottla('redrive sunk.dead')
    expect(await committed('sunk')).toMatchObject([
      { ...own, partition: 1, headers: trace },
      { key: null, value: null, partition: 1, headers: [] },
      { ...own, partition: 1, headers: earlier },
    ])
  })
})

describe('no letter is sent twice', () => {
  it('by the command after the console has sent some that a search chose', async () => {
    const texts = ['a1', 'b1', 'a2', 'b2']
    await withLetters(
      'mixed',
      texts.map((text) => letter('mixed', text)),
    )
    const body = { topics: [{ name: 'mixed' }] }
    const path = 'topics/mixed.dead/redrive?field=value&is=eq&value=a2'
    expect(await web.post(path, body)).toMatchObject({ sent: 1, sentBefore: 0 })
    expect(await web.post(path, body)).toMatchObject({ sent: 0, sentBefore: 1 })
    expect((await ottla('redrive mixed.dead')).stdout).toBe(
      'sent 3 dead letters of mixed.dead back; 1 were sent before\n',
    )
    expect(await valuesOf('mixed')).toEqual(['a2', 'a1', 'b1', 'b2'])
    await expect
      .poll(() => web.get('topics/mixed.dead/redrive'))
      .toMatchObject({ topics: [], sentBefore: 4 })
  })

  it('while another redrive has an open transaction, which hides the marks', SLOW, async () => {
    await withLetters('hidden', [letter('hidden', 'a')])
    await inTransaction(cluster, 'other', async () => undefined)
    const other = new TransactionalProducer(cluster, { transactionalId: 'open' })
    const impatient = await clusterClient(broker.bootstrapServers, { timeoutMs: 500 })
    onTestFinished(() => impatient.close())
    await other.init()
    await other.begin()
    const topic = await letterTopic(cluster, 'hidden.dead')
    const choice = { topic, ranges: [{ partition: 0, start: 0, end: 1 }] }
    await (await other.send({ topic: MARKS_TOPIC, key: Buffer.from('x'), value: null })).delivery
    await expect(sendLetters(impatient, choice, { writesTo() {} })).rejects.toThrow('still open')
    await other.abort()
    expect(await sendLetters(cluster, choice, { writesTo() {} })).toMatchObject({ sent: 1 })
  })

  it('by a step that another one has overtaken', SLOW, async () => {
    await withLetters('slow', [letter('slow', 'a')])
    const overtaken = inTransaction(cluster, 'slow.dead', async (send) => {
      await send([{ topic: 'slow', partition: 0, key: null, value: Buffer.from('a') }])
      expect((await ottla('redrive slow.dead')).code).toBe(0)
    })
    await expect(overtaken).rejects.toThrow('another redrive of slow.dead has taken over')
    expect(await valuesOf('slow')).toEqual(['a'])
  })

  it('by three commands at once', SLOW, async () => {
    const texts = numbered(5_000)
    await withLetters(
      'race',
      texts.map((text) => letter('race', text)),
    )
    const first = ottla('redrive race.dead')
    // The others count while it sends, so their ranges have letters that it has marked by then.
    await expect.poll(() => offsetsIn('race'), { interval: 1, timeout: 60_000 }).toBeGreaterThan(0)
    const ends = await Promise.all([first, ottla('redrive race.dead'), ottla('redrive race.dead')])
    expect(ends.map(({ code }) => code)).toContain(0)
    for (const { code, stderr } of ends) if (code !== 0) expect(stderr).toContain('has taken over')
    expect(await valuesOf('race')).toEqual(texts)
  })

  it('of 20,000, when the command is stopped once and killed three times', SLOW, async () => {
    const texts = numbered(20_000)
    await withLetters(
      'bulk',
      texts.map((text, at) => letter('bulk', text, at % 3)),
    )
    const interrupted = async (signal: NodeJS.Signals) => {
      const before = await offsetsIn('bulk')
      const run = new OttlaProcess(
        ['redrive', 'bulk.dead', '-b', broker.bootstrapServers],
        tmpdir(),
      )
      onTestFinished(() => void run.process.kill('SIGKILL'))
      const polling = { interval: 1, timeout: 60_000 }
      await expect.poll(() => offsetsIn('bulk'), polling).toBeGreaterThan(before + 1_500)
      run.process.kill(signal)
      return run.end()
    }
    expect(await interrupted('SIGINT')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('stopped, and the same command goes on'),
    })
    // Each transaction of 500 letters leaves a marker in three partitions, and none was aborted.
    const { length: stopped } = await committed('bulk')
    expect(await offsetsIn('bulk')).toBe(stopped + (3 * stopped) / 500)
    for (let kills = 0; kills < 3; kills++) expect((await interrupted('SIGKILL')).code).toBeNull()
    expect((await ottla('redrive bulk.dead')).code).toBe(0)
    const inOrder = [0, 1, 2].flatMap((each) => texts.filter((_, at) => at % 3 === each))
    expect(await valuesOf('bulk')).toEqual(inOrder)
    expect((await ottla('redrive bulk.dead')).stdout).toContain('20000 were sent back before')
  })
})

it('a letter that its topic refuses aborts nothing, and waits for the next redrive', async () => {
  const letters = ['a', 'keyless', 'x'.repeat(3_000), 'b'].map((text) => ({
    ...letter('picky', text),
    ...(text === 'keyless' && { key: null }),
  }))
  await withLetters('picky', letters, { 'cleanup.policy': 'compact', 'max.message.bytes': '2000' })
  const first = await ottla('redrive picky.dead -o json')
  expect([first.code, JSON.parse(first.stdout)]).toMatchObject([
    1,
    { sent: 2, failed: [{ offset: 1 }, { offset: 2 }] },
  ])
  expect([await valuesOf('picky'), await offsetsIn('picky')]).toEqual([['a', 'b'], 3])
  const settings = [{ name: 'max.message.bytes', value: null }]
  await web.post('topics/picky/settings', { settings })
  expect((await ottla('redrive picky.dead')).stdout).toMatch(/^sent 1 .*; 1 failed/)
})

it('the marks count only for their topic, and leave with its letters', SLOW, async () => {
  const keys = async () => {
    const all = (await committed(MARKS_TOPIC)).map(({ key, value }) => [`${key}`, value] as const)
    const own = [...new Map(all)].filter(([key, value]) => key.startsWith('again.') && value)
    return own.map(([key]) => key)
  }
  await withLetters('again', [letter('again', 'old')])
  await ottla('redrive again.dead')
  const topic = await letterTopic(cluster, 'again.dead')
  await deleteTopics(cluster, ['again.dead'])
  await createTopic(cluster, { name: 'again.dead', partitionCount: 1 })
  const others = numbered(8_191).map(() => ({ key: null, value: null }))
  await add('again.dead', [letter('again', 'new'), ...others])
  const stale = { topic, ranges: [{ partition: 0, start: 1, end: 2 }] }
  await expect(sendLetters(cluster, stale, { writesTo() {} })).rejects.toThrow('created again')
  await ottla('redrive again.dead')
  const { topicId } = await letterTopic(cluster, 'again.dead')
  await expect.poll(keys).toEqual([`again.dead/${topicId}/0/0`])
  await add('again.dead', [letter('again', 'last')])
  await deleteRecords(cluster, [{ topic: 'again.dead', partition: 0, offset: 8_192 }])
  await ottla('redrive again.dead')
  await expect.poll(keys).toEqual([`again.dead/${topicId}/0/8192`])
  expect(await valuesOf('again')).toEqual(['old', 'new', 'last'])
})

it('the command sends nothing to a service, nor letters of a webhook without --force', async () => {
  await withLetters('forged', [letter('forged', 'a'), letter('_schemas', 'b')])
  expect((await ottla('redrive forged.dead')).stderr).toContain('which no redrive writes to')
  await withLetters('hook', [letter('hook', 'a', 0, groupOf({ name: 'crm', id: '0a' }))])
  expect((await ottla('redrive hook.dead')).stderr).toContain('ottla subscription redrive crm')
  expect([await valuesOf('forged'), await valuesOf('hook')]).toEqual([[], []])
  await ottla('redrive hook.dead --force')
  expect(await valuesOf('hook')).toEqual(['a'])
  await withLetters('bare', [{ key: null, value: Buffer.from('a') }])
  const bare = await ottla('redrive bare.dead')
  expect([bare.code, bare.stderr]).toEqual([1, expect.stringContaining('context.headers.enable')])
  expect(await ottla('redrive none')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no topic none'),
  })
})

it('the command needs the ACLs that its guide lists, and names them', SLOW, async () => {
  const secured = await startBroker({
    users: ['admin', 'ann'].map((username) => ({ username, password: 'secret' })),
    topics: ['work', 'work.dead'],
    properties: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin',
    },
  })
  onTestFinished(() => secured.close())
  const loginOf = (name: string) => ({
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.username': name,
    'sasl.password': 'secret',
  })
  const admin = await clusterClient(secured.bootstrapServers, { login: loginOf('admin') })
  onTestFinished(() => admin.close())
  await add('work.dead', [letter('work', 'a')], admin)
  const login = Object.entries(loginOf('ann')).flatMap((pair) => ['-X', pair.join('=')])
  const redrive = () => tool(['redrive', 'work.dead', '-b', secured.bootstrapServers, ...login])
  const grant = (resourceType: number, resourceName: string, operation: number) =>
    createAcls(admin, [
      {
        ...{ principal: 'User:ann', host: '*', resourceType, resourceName, operation },
        ...{ patternType: PatternType.LITERAL, permissionType: Permission.ALLOW },
      },
    ])
  await grant(ResourceType.TOPIC, 'work.dead', Operation.READ)
  await grant(ResourceType.TOPIC, 'work', Operation.WRITE)
  const further = [
    [ResourceType.TOPIC, MARKS_TOPIC, Operation.READ],
    [ResourceType.TOPIC, MARKS_TOPIC, Operation.CREATE],
    [ResourceType.TRANSACTIONAL_ID, 'ottla-redrive-work.dead', Operation.WRITE],
    [ResourceType.TOPIC, MARKS_TOPIC, Operation.WRITE],
  ] as const
  for (const [type, name, operation] of further) {
    expect((await redrive()).stderr).toContain('a redrive needs WRITE on the transactional id')
    await grant(type, name, operation)
  }
  expect((await redrive()).stdout).toBe('sent 1 dead letter of work.dead back\n')
  const { stdout } = await tool([
    ...['consume', 'work', '--from', 'start', '-e', '-b', secured.bootstrapServers],
    ...Object.entries(loginOf('admin')).flatMap((pair) => ['-X', pair.join('=')]),
    '--uncommitted',
  ])
  expect(stdout).toBe('a\n')
})
