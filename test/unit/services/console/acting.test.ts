import { parse } from 'csv-parse/sync'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { commitOffsets, committedOffsets } from '../../../../src/client/committed-offsets.ts'
import { alterConfigs, ResourceType } from '../../../../src/client/configs.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { Publisher, type RecordToPublish } from '../../../../src/client/publisher.ts'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { moveShareGroup, shareOffsets } from '../../../../src/client/share-offsets.ts'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import type { Point } from '../../../../src/services/console/data.ts'
import { newExportSlots } from '../../../../src/services/console/export.ts'
import type { RecordData } from '../../../../src/services/console/record-data.ts'
import { recordsAt, scan } from '../../../../src/services/console/record-scan.ts'
import { groupOf } from '../../../../src/services/webhooks/subscription.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { ShareConsumer } from '../../../share-consumer.ts'
import { letterHeaders, visitorOf } from './visitor.ts'

let broker: EmbeddedBroker
let cluster: KafkaClient
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  const properties = {
    'ottla.console.write': true,
    'group.share.min.heartbeat.interval.ms': 50,
    'group.share.heartbeat.interval.ms': 50,
  }
  broker = await startBroker({ console: true, schemaRegistry: true, properties })
  cluster = await clusterClient(broker.bootstrapServers)
  web = visitorOf(`${broker.consoleUrl}`)
})

afterAll(async () => {
  cluster.close()
  await broker.close()
})

/** Creates a topic with two partitions. Texts become values in the first. */
async function filled(name: string, given: readonly (string | Partial<RecordToPublish>)[] = []) {
  expect(await web.post('topics', { name, partitions: 2 })).toEqual({})
  await add(name, given)
}

async function add(topic: string, given: readonly (string | Partial<RecordToPublish>)[]) {
  const records = given.map((each) => ({
    ...{ key: null, value: null, partition: 0 },
    ...(typeof each === 'string' ? { value: Buffer.from(each) } : each),
  }))
  await new Publisher(cluster).publish(topic, records)
}

const numbered = (count: number) => Array.from({ length: count }, (_, at) => `${at}`)
const valuesOf = async (topic: string) => (await broker.records(topic)).map((each) => each.text())

async function register(subject: string, fields: readonly object[]) {
  const schema = JSON.stringify({ type: 'record', name: 'Order', fields })
  const url = `${broker.schemaRegistryUrl}/subjects/${subject}/versions`
  expect((await fetch(url, { method: 'POST', body: JSON.stringify({ schema }) })).status).toBe(200)
}

describe('topics', () => {
  it('are created, configured, widened and deleted', async () => {
    const own = async () =>
      (await web.get('topics/made')).settings.filter(
        (each: { isDefault: boolean }) => !each.isDefault,
      )
    await web.post('topics', { name: 'made', settings: [{ name: 'retention.ms', value: '5000' }] })
    expect(await own()).toMatchObject([{ name: 'retention.ms', value: '5000' }])
    const settings = [{ name: 'retention.ms' }, { name: 'cleanup.policy', value: 'compact' }]
    await web.post('topics/made/settings', { settings })
    expect(await own()).toMatchObject([{ name: 'cleanup.policy', value: 'compact' }])
    await web.post('topics/made/partitions', { partitions: 3 })
    expect((await web.get('topics/made')).partitions).toHaveLength(3)
    const offsets = [{ partition: 0, offset: 0 }]
    expect(await web.post('topics/made/trim', { offsets })).toMatch(/^400 .*cleanup.policy/)
    expect(await web.delete('topics/made')).toEqual({})
    expect(await web.get('topics/made')).toBe('404 there is no topic made')
  })

  it('are trimmed as far as the preview said, whatever came since', async () => {
    await filled('trimmed', numbered(5))
    const offsets = await web.get('topics/trimmed/trim?to=latest&partition=0')
    const { topicId } = await web.get('topics/trimmed')
    expect(offsets).toEqual([
      { topic: 'trimmed', topicId, partition: 0, current: 0, offset: 5, endOffset: 5 },
    ])
    await add('trimmed', ['late'])
    await web.post('topics/trimmed/trim', { offsets })
    expect(await valuesOf('trimmed')).toEqual(['late'])
    expect(await web.get('topics/trimmed/records/0/2')).toMatch(/^404 .* no record at offset 2/)
    expect(await web.get('topic-sizes?topic=trimmed&topic=absent')).toEqual([
      { name: 'trimmed', records: 1, bytes: expect.any(Number) },
      { name: 'absent' },
    ])
  })

  it('are not changed by what was confirmed for an earlier topic of their name', async () => {
    await filled('reborn', numbered(3))
    const shown = `topicId=${(await web.get('topics/reborn')).topicId}`
    const trim = await web.get('topics/reborn/trim?to=latest')
    await commitOffsets(cluster, { groupId: 'late' }, [
      { topic: 'reborn', partition: 0, offset: 1 },
    ])
    const reset = await web.get('groups/late/reset?to=latest&topic=reborn')
    expect(await web.delete(`topics/reborn?${shown}`)).toEqual({})
    await filled('reborn', numbered(5))
    await commitOffsets(cluster, { groupId: 'late' }, [
      { topic: 'reborn', partition: 0, offset: 0 },
    ])
    const settings = [{ name: 'retention.ms', value: '1' }]
    const answers = [
      await web.post('topics/reborn/trim', { offsets: trim }),
      await web.post('groups/late/reset', { offsets: reset }),
      await web.post(`topics/reborn/settings?${shown}`, { settings }),
      await web.post(`topics/reborn/partitions?${shown}`, { partitions: 3 }),
      await web.post(`topics/reborn/records/0/0/resend?${shown}`),
      await web.post(`topics/reborn/redrive?${shown}`),
      await web.delete(`topics/reborn?${shown}`),
    ]
    for (const answer of answers) expect(answer).toMatch(/^409 .* deleted and created again/)
    expect(await valuesOf('reborn')).toEqual(numbered(5))
  })

  it('say why a change is refused', async () => {
    await filled('there')
    const refusals = [
      ['topics', { name: 'there' }, /^409 /],
      ['topics', { name: 'a b' }, /^400 /],
      ['topics', { name: 'x', partitions: '3' }, /^400 partitions must be a whole number/],
      ['topics', { name: 'x', replicas: 3 }, /^400 /],
      ['topics', [], /^400 the body must be a JSON object/],
      ['topics/there/settings', { settings: [{ name: 'retention.ms', value: 'x' }] }, /^400 /],
      ['topics/there/trim', {}, /^400 offsets must be/],
      ['topics/there/records', { partition: 2 }, /^404 .*no such partition/],
      ['topics/there/records', { value: 'x'.repeat(2_000_000) }, /^413 /],
      ['topics/absent/records', { value: 'x' }, /^404 there is no topic absent/],
      ['topics/__consumer_offsets/records', { value: 'x' }, /^403 only brokers/],
    ] as const
    for (const [path, body, reason] of refusals) expect(await web.post(path, body)).toMatch(reason)
  })

  it('have a rate, from the timestamps of their records', async () => {
    const aged = (minutes: number) => ({ timestampMs: Date.now() - minutes * 60_000 })
    await filled('timed', [aged(90), ...Array(120).fill(aged(30)), ...Array(30).fill(aged(10))])
    const { points } = await web.get('topics/timed/rate?minutes=60')
    expect(points).toHaveLength(61)
    expect(points.map(({ value }: Point) => value).filter(Boolean)).toEqual([2, 0.5])
  })
})

describe('records', () => {
  it('are produced with a schema, found by a field, and resent byte for byte', async () => {
    const fields = [{ name: 'id', type: 'long' }]
    await register('typed-value', fields)
    await filled('typed')
    const send = (value: string) =>
      web.post('topics/typed/records', {
        value,
        valueSchema: 'typed-value',
        partition: 1,
        key: 'k',
        headers: [{ name: 'h', value: 'v' }],
      })
    expect(await send('{"id":"x"}')).toMatch(/^422 the value does not fit typed-value: .*id/)
    await send('{"id":9007199254740992}')
    expect(await send('{"id":9007199254740993}')).toEqual({
      topic: 'typed',
      partition: 1,
      offset: 1,
    })
    const { records } = await web.get('topics/typed/records?field=id&is=gt&value=9007199254740992')
    expect(records).toMatchObject([{ offset: 1, value: { text: '{"id":9007199254740993}' } }])
    expect((await web.get('topics/typed/records?search=740992')).records).toHaveLength(1)

    await web.post('topics/typed/records/1/1/resend')
    const { key, value, headers } = await web.get('topics/typed/records/1/2')
    expect(records[0]).toMatchObject({ key, value, headers })
    const [, original, copy] = await broker.records('typed')
    expect(copy?.value).toEqual(original?.value)
    const exported = await (await web.open('topics/typed/export?from=offset:2')).text()
    expect(JSON.parse(exported)).toMatchObject({
      value: value.text,
      valueBase64: copy?.value?.toString('base64'),
    })

    await register('typed-value', [...fields, { name: 'note', type: 'string', default: '' }])
    expect(await web.get('schemas')).toMatchObject([{ subject: 'typed-value', versions: 2 }])
    expect((await web.get('schemas/typed-value')).versions).toHaveLength(2)
    expect((await web.get('schemas/typed-value/2')).schema).toContain('note')
    expect(await web.get('schemas/typed-value/3')).toMatch(/^404 /)
  })

  it('are filtered by fields', async () => {
    await filled('filtered', [
      '{"n":9,"items":[{"sku":"a"},{"sku":"b"}],"a.b":true}',
      '{"n":"10","items":[{"sku":"b"}],"zip":"007","hash":"123e456","note":null}',
      {
        key: Buffer.from('k'),
        value: Buffer.from('{no json'),
        headers: [{ key: 'x.y', value: Buffer.from('Shop') }],
      },
    ])
    const cases = [
      ['field=n&is=gt&value=9', [1]],
      ['field=value.n&is=le&value=1e1', [0, 1]],
      ['field=items.sku&value=b', [0, 1]],
      ['field=items.0.sku&value=b', [1]],
      ['field=items.sku&is=eq&value=b&field=n&is=ne&value=10', [0]],
      ['field=a.b&value=true', [0]],
      ['field=zip&value=7', []],
      ['field=zip&value=007', [1]],
      ['field=hash&value=123e456', [1]],
      ['field=note&is=unset', [0, 1, 2]],
      ['field=constructor&is=set', []],
      ['field=key&value=k', [2]],
      ['field=headers.x.y&is=has&value=sho', [2]],
    ] as const
    for (const [query, offsets] of cases) {
      const { records } = await web.get(`topics/filtered/records?from=oldest&${query}`)
      expect([query, records.map(({ offset }: RecordData) => offset)]).toEqual([query, offsets])
    }
    expect(await web.get('topics/filtered/records?field=n&is=like')).toMatch(/^400 "like" is none/)
  })

  it('are exported as CSV whose cells stay text', async () => {
    const marked = [
      '=1+1',
      '+49 30',
      '-2',
      '@x',
      '\t=1',
      '007',
      '12345678901234567890',
      '1e5',
      '1.10',
      '1-2',
      'MARCH1',
      'true',
      "'x",
    ]
    const plain = ['42', 'Grüße, "x"\r\ny', '{"e":1}', '3f2a-77c1', '']
    await filled('sheet', [
      ...marked,
      ...plain,
      'base64:',
      { value: Buffer.of(0xff), timestampMs: 0 },
    ])
    const response = await web.open('topics/sheet/export?format=csv')
    const bytes = Buffer.from(await response.arrayBuffer())
    expect(bytes.toString('hex', 0, 3)).toBe('efbbbf')
    const rows = parse<Record<string, string>>(bytes, { bom: true, columns: true })
    expect(rows.map(({ value }) => value)).toEqual([
      ...marked.map((text) => `'${text}`),
      ...plain,
      'base64:YmFzZTY0Og==',
      'base64:/w==',
    ])
    expect(rows.at(-1)).toMatchObject({ partition: '0', timestamp: '1970-01-01T00:00:00.000Z' })
  })

  it('are exported whole and in order, without those of aborted and open transactions', async () => {
    const values = numbered(3_000).map((text) => text.padEnd(300))
    await filled('long', [...values, { value: Buffer.from('other'), partition: 1 }])
    const producer = new TransactionalProducer(cluster, { transactionalId: 'unsure' })
    await producer.init()
    for (const ends of [true, false]) {
      await producer.begin()
      await (await producer.send({ topic: 'long', partition: 0, key: null, value: null })).delivery
      if (ends) await producer.abort()
    }
    const exported = async (query: string) =>
      (await (await web.open(`topics/long/export?${query}`)).text())
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line).value)
    expect(await exported('format=jsonl')).toEqual([...values, 'other'])
    expect(await exported('search=OTHER')).toEqual(['other'])
    expect(await web.get('topics/long/export?format=xls')).toMatch(/^400 /)
  })
})

describe('an export', () => {
  /** Trims a partition to its end while the `nth` fetch of an export waits. */
  async function trimmedDuring(topic: string, nth: number, partition: number) {
    await filled(topic)
    for (const each of [0, 0, 1])
      await add(topic, [{ partition: each, value: Buffer.alloc(200_000, 'x') }])
    const held = broker.faults.add({ api: 'Fetch', topic, nth, action: { hang: true } })
    const text = (await web.open(`topics/${topic}/export`)).text()
    text.catch(() => undefined)
    await expect.poll(() => held.fired, { interval: 5 }).toBe(1)
    await deleteRecords(cluster, [{ topic, partition, offset: -1 }])
    broker.faults.clear()
    return (await text).trim().split('\n')
  }

  it('fails if a partition would have a hole, but not if its start has moved', async () => {
    await expect(trimmedDuring('holed', 3, 0)).rejects.toThrow('terminated')
    expect(await trimmedDuring('shortened', 3, 1)).toHaveLength(2)
  })
})

it('without the schemas, neither an export nor a redrive chooses other records', async () => {
  const own = await startBroker({ console: true, topics: ['_schemas', 'dlq'] })
  const client = await clusterClient(own.bootstrapServers)
  onTestFinished(async () => {
    client.close()
    await own.close()
  })
  const typed = { key: Buffer.from('key'), value: Buffer.of(0, 0, 0, 0, 1, 2) }
  for (const topic of ['_schemas', 'dlq']) await new Publisher(client).publish(topic, [typed])
  own.faults.add({ api: 'Fetch', topic: '_schemas', action: { error: 'UNKNOWN_SERVER_ERROR' } })
  const visitor = visitorOf(`${own.consoleUrl}`)
  expect((await visitor.get('topics/dlq/records')).records).toHaveLength(1)
  expect(await visitor.get('topics/dlq/redrive?field=id&is=ne&value=1')).toMatch(/^503 /)
  const exported = visitor.open('topics/dlq/export').then((response) => response.text())
  await expect(exported).rejects.toThrow(/terminated|fetch failed/)
})

it('the topic with the secrets of webhooks is neither read nor changed', async () => {
  const secret = '_ottla_subscriptions'
  await add(secret, ['whsec_'])
  await filled('forged')
  await web.post('topics/forged/records', { headers: letterHeaders(secret, 0, 0) })
  const answers = [
    ...['records', 'records?search=whsec', 'records/0/0', 'export', 'export-size', 'redrive'].map(
      (view) => web.get(`topics/${secret}/${view}`),
    ),
    web.post('topics', { name: secret }),
    web.post(`topics/${secret}/records`),
    web.post(`topics/${secret}/records/0/0/resend`, { topic: 'forged' }),
    web.post(`topics/${secret}/settings`, { settings: [{ name: 'retention.ms', value: '1' }] }),
    web.post(`topics/${secret}/partitions`, { partitions: 2 }),
    web.post(`topics/${secret}/trim`, { offsets: [{ partition: 0, offset: 1 }] }),
    web.delete(`topics/${secret}`),
    web.post('topics/forged/records/0/0/resend', { topic: secret }),
    web.post('topics/forged/redrive', { topics: [{ name: secret }] }),
    // Also a step before that letter.
    web.post('topics/forged/redrive?until=0:0', { topics: [{ name: secret }] }),
  ]
  expect(await Promise.all(answers)).toEqual(
    answers.map(() => expect.stringMatching(/^403 .*secrets/)),
  )
  expect(await web.get(`topics/${secret}`)).toMatchObject({ isInternal: true })
  expect(await valuesOf(secret)).toEqual(['whsec_'])
})

it('a visitor has two exports at a time', () => {
  const slots = newExportSlots()
  const [free] = ['ann', 'ann', 'bob'].map((asker) => slots.take(asker))
  expect(() => slots.take('ann')).toThrow('2 for each visitor')
  free?.()
  expect(() => slots.take('ann')).not.toThrow()
})

describe('a scan', () => {
  it('goes on behind records that are deleted meanwhile, and fails if the log gets shorter', async () => {
    await filled('scanned', numbered(3))
    await web.post('topics/scanned/trim', { offsets: [{ partition: 0, offset: 2 }] })
    const impatient = await clusterClient(broker.bootstrapServers, { timeoutMs: 0 })
    onTestFinished(() => impatient.close())
    const offsets: number[] = []
    const read = async () => {
      for await (const { records } of scan(impatient, 'scanned', [
        { partition: 0, start: 0, end: 9 },
      ])) {
        offsets.push(...records.map(({ offset }) => offset))
      }
    }
    await expect(read()).rejects.toThrow('the log has become shorter')
    expect(offsets).toEqual([2])
  })

  it('finds records in many partitions, also large ones and several of one', async () => {
    await web.post('topics', { name: 'wide', partitions: 10 })
    const places = numbered(30).map((_, at) => ({
      topic: 'wide',
      partition: at % 10,
      offset: Math.floor(at / 10),
    }))
    await add(
      'wide',
      places.map(({ partition }) => ({ partition, value: Buffer.alloc(partition * 5_000) })),
    )
    const wanted = [
      ...places.filter(({ offset }) => offset !== 1).reverse(),
      { topic: 'wide', partition: 0, offset: 3 },
    ]
    expect(await recordsAt(cluster, wanted)).toMatchObject([...wanted.slice(0, -1), undefined])
  })
})

describe('dead letters', () => {
  const letter = (offset: number, value: string | null, topic = 'jobs') => ({
    value: value === null ? null : Buffer.from(value),
    headers: letterHeaders(topic, 1, offset).map(({ name, value }) => ({
      key: name,
      value: Buffer.from(value),
    })),
  })

  it('go to their original partition, with the record from there if they lack it', async () => {
    await filled('jobs', [{ partition: 1, key: Buffer.from('k'), value: Buffer.from('original') }])
    await filled('dlq.jobs', [
      letter(0, null),
      'no letter',
      letter(7, 'copy'),
      letter(99, null),
      letter(0, 'x', 'gone'),
    ])
    const plan = await web.get('topics/dlq.jobs/redrive')
    expect(plan).toMatchObject({
      left: 0,
      topics: [
        { name: 'jobs', letters: 3 },
        { name: 'gone', letters: 1 },
      ],
    })
    await add('dlq.jobs', [letter(8, 'after the plan')])
    const path = `topics/dlq.jobs/redrive?until=${plan.end}`
    expect(await web.post(path, { topics: [{ name: 'jobs' }] })).toBe(
      '409 the topic gone was not confirmed',
    )
    expect(await web.post(path, plan)).toMatchObject({
      sent: 2,
      failed: [
        { offset: 3, reason: expect.stringContaining('has it no more') },
        { offset: 4, reason: 'there is no topic gone' },
      ],
    })
    expect((await web.get('topics/jobs/records?from=offset:1&partition=1')).records).toMatchObject([
      { key: { text: 'k' }, value: { text: 'original' }, headers: [] },
      { key: null, value: { text: 'copy' }, headers: [] },
    ])
    expect(await broker.records('jobs')).toHaveLength(3)
  })

  it('are understood as a share group writes them', async () => {
    await filled('work', ['too hard'])
    const settings = [{ name: 'errors.deadletterqueue.group.enable', value: 'true' }]
    await web.post('topics', { name: 'work.dead', settings })
    await alterConfigs(cluster, { type: ResourceType.group, name: 'workers' }, [
      { name: 'share.auto.offset.reset', operation: 'set', value: 'earliest' },
      { name: 'errors.deadletterqueue.topic.name', operation: 'set', value: 'work.dead' },
    ])
    const consumer = new ShareConsumer(cluster, {
      groupId: 'workers',
      topics: ['work'],
      maxWaitMs: 10,
    })
    for (const record of await consumer.next(30_000)) await consumer.acknowledge(record, 'reject')
    await consumer.close()
    const plan = () => web.get('topics/work.dead/redrive')
    await expect.poll(plan).toMatchObject({ topics: [{ name: 'work', letters: 1 }] })
    await web.post('topics/work.dead/redrive', await plan())
    expect(await valuesOf('work')).toEqual(['too hard', 'too hard'])
  })

  it('name the webhook subscriptions that they are from', async () => {
    await filled('dlq.hooks')
    const groups = ['to-crm', 'to-crm', 'a; reboot'].map((name) => groupOf({ name, id: '0a1b' }))
    for (const group of [...groups, 'all-other-workers-1']) {
      await web.post('topics/dlq.hooks/records', { headers: letterHeaders('jobs', 0, 0, group) })
    }
    expect(await web.get('topics/dlq.hooks/redrive')).toMatchObject({ subscriptions: ['to-crm'] })
  })

  it('go step by step, each once and in order', async () => {
    await filled('many')
    await filled(
      'dlq.many',
      numbered(1_250).map((text) => letter(0, text, 'many')),
    )
    const left: number[] = []
    for (let from = 'oldest'; left.at(-1) !== 0;) {
      const step = await web.post(`topics/dlq.many/redrive?from=${from}`, {
        topics: [{ name: 'many' }],
      })
      left.push(step.left)
      from = `after:${step.position}`
    }
    expect(left).toEqual([750, 250, 0])
    expect(await valuesOf('many')).toEqual(numbered(1_250))
  })
})

describe('groups', () => {
  it('show their lag in seconds, and are reset as the preview says', async () => {
    const aged = (seconds: number) => ({ timestampMs: Date.now() - seconds * 1_000 })
    await filled('read', [aged(7_200), aged(3_600), aged(60)])
    await commitOffsets(cluster, { groupId: 'a/b' }, [{ topic: 'read', partition: 0, offset: 1 }])
    await commitOffsets(cluster, { groupId: 'other' }, [{ topic: 'jobs', partition: 0, offset: 0 }])
    const anHour = expect.closeTo(3_600, -2)
    expect(await web.get('topics/read/groups')).toMatchObject([
      { groupId: 'a/b', lag: 2, lagSeconds: anHour },
    ])
    expect(await web.get('groups/a%2Fb')).toMatchObject({ lagSeconds: anHour })

    const plan = (to: string) => web.get(`groups/a%2Fb/reset?to=${to}`)
    expect(await plan('by:-5')).toMatchObject([{ current: 1, offset: 0 }])
    expect(await plan(`time:${Date.now() - 600_000}`)).toMatchObject([{ offset: 2 }, { offset: 0 }])
    const offsets = await plan('latest')
    expect(await committedOffsets(cluster, 'a/b')).toMatchObject([{ offset: 1 }])
    await web.post('groups/a%2Fb/reset', { offsets })
    expect(await committedOffsets(cluster, 'a/b')).toMatchObject([{ offset: 3 }, { offset: 0 }])
    expect(await web.get('groups/a%2Fb')).toMatchObject({ lagSeconds: 0 })
  })

  it('are deleted with their offsets, whatever their type, unless they have members', async () => {
    await filled('left', numbered(1))
    const offsets = [{ topic: 'left', partition: 0, offset: 1 }]
    await commitOffsets(cluster, { groupId: 'old/consumers' }, offsets)
    await moveShareGroup(cluster, 'old/share', offsets)
    const member = { groupId: 'old/streams', memberId: 'm', endpointInformationEpoch: -1 }
    const reads = {
      ...{
        subtopologyId: '0',
        sourceTopics: ['left'],
        sourceTopicRegex: [],
        copartitionGroups: [],
      },
      ...{ repartitionSinkTopics: [], stateChangelogTopics: [], repartitionSourceTopics: [] },
    }
    await cluster.sendToCoordinator(member.groupId, 'StreamsGroupHeartbeat', {
      ...{ ...member, memberEpoch: 0, rebalanceTimeoutMs: 1_000, processId: 'p', clientTags: [] },
      ...{ activeTasks: [], standbyTasks: [], warmupTasks: [] },
      topology: { epoch: 0, subtopologies: [reads] },
    })
    expect(await web.delete('groups/old%2Fstreams')).toMatch(/^409 .* has members; stop them first/)
    await cluster.sendToCoordinator(member.groupId, 'StreamsGroupHeartbeat', {
      ...member,
      memberEpoch: -1,
    })
    for (const type of ['consumers', 'share', 'streams']) {
      expect(await web.delete(`groups/old%2F${type}`)).toEqual({})
      expect(await web.delete(`groups/old%2F${type}`)).toBe(`404 there is no group old/${type}`)
    }
    expect(await committedOffsets(cluster, 'old/consumers')).toEqual([])
    expect(await web.get('topics/left/groups')).toEqual([])
  })

  it('are reset if they are share groups, too', async () => {
    await filled('queue', numbered(3))
    await moveShareGroup(cluster, 'sharing', [{ topic: 'queue', partition: 0, offset: 3 }])
    const offsets = await web.get('groups/sharing/reset?to=offset:1&topic=queue&partition=0')
    expect(await web.post('groups/sharing/reset', { offsets })).toEqual({})
    expect(await shareOffsets(cluster, 'sharing')).toMatchObject([{ offset: 1 }])
    expect(await web.get('topics/queue/groups')).toMatchObject([{ groupId: 'sharing', lag: 2 }])
  })
})
