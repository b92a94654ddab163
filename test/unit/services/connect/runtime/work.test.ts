/** What a connector's process does, in this process, with plugins that each test writes. */

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, inject, it, onTestFinished } from 'vitest'
import { alterConfigs, describeConfigs, ResourceType } from '../../../../../src/client/configs.ts'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import { deleteRecords } from '../../../../../src/client/records-deletion.ts'
import { topicExists } from '../../../../../src/client/topic-existence.ts'
import { deleteTopics } from '../../../../../src/client/topics.ts'
import { type EmbeddedBroker, startBroker } from '../../../../../src/embed/index.ts'
import { nodeHttp } from '../../../../../src/env/node/http/http.ts'
import { openObjectStore } from '../../../../../src/env/node/stores/open-store.ts'
import type { ConnectRecord } from '../../../../../src/services/connect/data/record.ts'
import { NO_DATA } from '../../../../../src/services/connect/data/schema.ts'
import { DataError, FencedError } from '../../../../../src/services/connect/errors.ts'
import type { Config } from '../../../../../src/services/connect/plugins/definition.ts'
import type {
  SinkBatch,
  SinkContext,
  SourceOffset,
  StartSink,
  StartSource,
  TaskContext,
} from '../../../../../src/services/connect/plugins/task.ts'
import { countsIn } from '../../../../../src/services/connect/runtime/description.ts'
import { offsetsOf, resetOffsets } from '../../../../../src/services/connect/runtime/offsets.ts'
import { taskSettingsOf } from '../../../../../src/services/connect/runtime/prepare.ts'
import { PIECE_RECORDS } from '../../../../../src/services/connect/runtime/worker/next-batch.ts'
import { workWith } from '../../../../../src/services/connect/runtime/worker/work.ts'
import { Writer } from '../../../../../src/services/connect/runtime/writer.ts'
import { validate } from '../../../../../src/services/connect/validation/validate.ts'
import { noticeOf } from '../../../../../src/services/notices/notice.ts'
import { withoutRecord } from '../../../../../src/services/notices/shown-record.ts'
import {
  SNAPSHOT_HEADER,
  snapshotStartsOf,
} from '../../../../../src/services/tables/snapshot-header.ts'
import { clusterClient } from '../../../../cluster-client.ts'
import { HOST } from '../../../../host.ts'
import { plugins } from '../../../../slow/connect-runtime/plugins.ts'
import { prefixed } from '../open-plugins.ts'

const REFERENCE = `\${env:PASSWORD}`
const LIMITS = {
  ...{ hosts: ['loopback'], folders: [], dataFolders: [] },
  ...{ variables: [], files: [], lendsAwsCredentials: false },
}

let broker: EmbeddedBroker
let client: KafkaClient

beforeAll(async () => {
  broker = await startBroker()
  client = await clusterClient(broker.bootstrapServers)
})
afterAll(() => {
  client.close()
  return broker.close()
})

/** Resolves to all that it has reported, as JSON. Its user may not create the topic `forbidden`. */
async function run(
  config: Config,
  plugin: { source: StartSource } | { sink: StartSink },
  signal = new AbortController().signal,
  { reports = [] as unknown[] } = {},
): Promise<string> {
  const defaults = { 'key.converter': 'StringConverter', 'value.converter': 'StringConverter' }
  const plan = taskSettingsOf(validate(config, { plugins, defaults }).settings!)
  await workWith({ http: nodeHttp, openStore: openObjectStore, load: async () => plugin })(
    {
      ...{ jobId: '1', plan, limits: LIMITS, secrets: [[REFERENCE, 'swordfish']] },
      ...{ counts: countsIn({}), logLevel: 'INFO', topicsVersion: '1', maxMemoryBytes: 2 ** 30 },
    },
    {
      ...{ client, signal, mayRead: async () => true, onNotice: () => undefined },
      refusal: async (use, topic) =>
        ['create forbidden', 'read unreadable'].includes(`${use} ${topic}`) ? 'no' : undefined,
      report: (report) => reports.push(report),
    },
  )
  return JSON.stringify(reports)
}

describe('a source', () => {
  /** Runs one that sends a single record to the topic of its name. */
  function runSource(name: string, offset = {}, started = async (_: TaskContext) => {}) {
    const confirmed: SourceOffset[] = []
    const records = [{ topic: name, key: NO_DATA, value: NO_DATA, headers: [] }]
    const batches = [{ records, offset: { partition: {}, offset } }]
    const source: StartSource = async (context) => {
      await started(context)
      return {
        poll: async () => batches.shift(),
        committed: async (each) => void confirmed.push(each),
        close: async () => undefined,
      }
    }
    return { confirmed, result: run({ name, 'connector.class': 'Numbers' }, { source }) }
  }

  it('commits no record and confirms nothing if its offset cannot be stored', async () => {
    const { confirmed, result } = runSource('atomic', { padding: 'x'.repeat(2 ** 21) })
    await expect(result).rejects.toThrow(/TOO_LARGE/)
    expect(confirmed).toHaveLength(0)
    expect(await broker.records('atomic', { isolationLevel: 'read_committed' })).toEqual([])
  })

  it('gets its history back, also after a reset of its offsets', async () => {
    const connector = { name: 'remembering', type: 'source' } as const
    const history = [1, 2].map((table) => ({ id: { table }, value: { columns: table } }))
    const batches = [history, [{ id: { table: 1 }, value: null }]].map((history) => ({
      ...{ records: [], offset: { partition: {}, offset: {} }, history },
    }))
    const given: unknown[] = []
    const source: StartSource = async (_, offsets, stored) => {
      given.push([offsets, stored])
      return { poll: async () => batches.shift(), committed: async () => {}, close: async () => {} }
    }
    const config = { name: connector.name, 'connector.class': 'Numbers' }
    await run(config, { source })
    await resetOffsets(client, connector)
    await run(config, { source })
    expect(given).toMatchObject([
      [[], []],
      [[], [history[1]]],
    ])
  })

  describe('of tables', () => {
    const text = (value: string) =>
      ({ schema: { type: 'string', isOptional: true }, value }) as const
    const sentMs = Date.now() - 86_400_000
    const rowOf = (topic: string, key?: string): ConnectRecord => ({
      ...{ topic, key: key === undefined ? NO_DATA : text(key), value: text('row'), headers: [] },
      timestampMs: sentMs,
    })
    const COMPACT = { 'topic.creation.default.cleanup.policy': 'compact' }

    /** Sends the records. Resolves to the reports, and to what the source was told of its topics. */
    async function send(name: string, records: ConnectRecord[], config: Config = {}) {
      const batches = [{ records, offset: { partition: {}, offset: {} } }]
      const told: ReadonlyMap<string, boolean>[] = []
      const source: StartSource = async () => ({
        ...{ poll: async () => batches.shift(), committed: async () => {}, close: async () => {} },
        isTableTopic: (topic) => !topic.endsWith('heartbeat'),
        noteTopics: (topics) => void told.push(topics),
      })
      const reports = await run({ name, 'connector.class': 'Numbers', ...config }, { source })
      return { reports, compacted: Object.fromEntries(told[0] ?? []) }
    }
    const alter = (name: string, configs: Config) =>
      alterConfigs(
        client,
        { type: ResourceType.topic, name },
        Object.entries(configs).map(([name, value]) => ({ operation: 'set', name, value })),
      )

    it('says when retention removes their rows, until the topics are altered', {
      tags: 'system',
    }, async () => {
      const topics = ['r.a', 'r.b', 'r.c', 'r.d', 'r.e']
      await send(
        'retained',
        [...topics, 'r.heartbeat'].map((topic) => rowOf(topic, '1')),
      )
      const due = new Date(sentMs + 7 * 86_400_000).toISOString().slice(0, 16)
      const status = async () => (await send('retained', [])).reports
      expect(await status()).toContain(
        '"text":"Retention will remove the snapshot in r.a, r.b, r.c and 2 more topics from ' +
          `${due}Z on. A new reader then gets only a part of the table.`,
      )
      await alter('r.a', { 'cleanup.policy': 'compact' })
      await alter('r.b', { 'retention.ms': '-1', 'retention.bytes': '1000000' })
      await alter('r.c', { 'retention.ms': '9223372036854775807' })
      await alter('r.d', { 'retention.ms': '-1' })
      await deleteRecords(client, [{ topic: 'r.e', partition: 0, offset: 1 }])
      expect(await status()).toMatch(
        /has removed the start of r.e, and will remove the snapshot in r.b beyond retention.bytes\. .* Then take a new snapshot.*retention.bytes=-1 r.e/,
      )
      await alter('r.b', { 'cleanup.policy': 'compact' })
      await deleteTopics(client, ['r.e'])
      const { reports, compacted } = await send('retained', [])
      expect(reports).not.toContain('Retention')
      expect(compacted).toEqual({ 'r.a': true, 'r.b': true, 'r.c': false, 'r.d': false })
    })

    it('drops the warning of a topic that is altered while it runs', {
      tags: 'system',
      timeout: 80_000,
    }, async () => {
      await send('mended', [rowOf('m.a', '1')])
      const [reports, wait] = [[] as unknown[], { timeout: 70_000 }]
      const source: StartSource = async () => ({
        ...{ isTableTopic: () => true, committed: async () => {}, close: async () => {} },
        async poll() {
          await expect.poll(() => reports.at(-1)?.notices?.[0]?.text, wait).toMatch(/^Retention/)
          await alter('m.a', { 'cleanup.policy': 'compact' })
          await expect.poll(() => reports.at(-1).notices, wait).toEqual([])
          return undefined
        },
      })
      const config = { name: 'mended', 'connector.class': 'Numbers' }
      await run(config, { source }, undefined, { reports })
    })

    it('creates the topics of empty tables, as far as its user may', async () => {
      const source: StartSource = async () => ({
        ...{ committed: async () => {}, close: async () => {} },
        tables: () => ['forbidden', 'empty'].map((topic) => ({ topic, hasKey: true })),
        poll: async () => void (await expect.poll(() => topicExists(client, 'empty')).toBe(true)),
      })
      await run({ name: 'empty', 'connector.class': 'Numbers' }, { source })
      expect(await topicExists(client, 'forbidden')).toBe(false)
    })

    it.each([
      ['searched', ['stale']],
      ['unreadable', ['denied']],
    ])('looks for stale keys in all that it has sent to %s', async (topic, expected) => {
      const found: unknown[] = []
      const deleted = { ...rowOf(topic, 'deleted'), value: NO_DATA }
      const records = [...['live', 'stale', 'deleted'].map((key) => rowOf(topic, key)), deleted]
      const batches = records.map((one) => ({
        records: [one],
        offset: { partition: {}, offset: {} },
      }))
      const source: StartSource = async (_context, _offsets, _history, topics) => ({
        ...{ committed: async () => {}, close: async () => {} },
        async poll() {
          if (batches.length > 0) return batches.shift()
          const stale = topics.staleKeys({
            ...{ topic, keySchema: text('').schema, classify: () => 'row', onProgress() {} },
            async *keys() {
              yield ['live', 'new']
            },
          })
          for await (const some of stale) found.push(some)
          return undefined
        },
      })
      await run({ name: topic, 'connector.class': 'Numbers' }, { source })
      expect(found.flat()).toEqual(expected)
    })

    it('keeps records without a key whole where topics are compacted', async () => {
      const truncateOf = (topic: string) => ({ ...rowOf(topic), standInKey: text('all') })
      await send('plain', [rowOf('c.plain', '1')])
      const records = [rowOf('c.keyless'), truncateOf('c.keyed'), truncateOf('c.plain')]
      await send('compacting', records, COMPACT)
      const lastKeyOf = async (topic: string) => `${(await broker.records(topic)).at(-1)?.key}`
      expect(await Promise.all(records.map(({ topic }) => lastKeyOf(topic)))).toEqual([
        'null',
        'all',
        'null',
      ])
      const { reports, compacted } = await send('compacting', [])
      expect(compacted).toEqual({ 'c.keyless': false, 'c.keyed': true, 'c.plain': false })
      expect(reports).toContain('snapshot in c.plain from')
      await expect(
        send('compacting', [rowOf('c.keyed')], { 'errors.tolerance': 'all' }),
      ).rejects.toThrow('c.keyed is compacted, and takes no record without a key')
    })
  })

  it('marks some rows of a snapshot that follows older records', async () => {
    const row = { topic: 'resent', key: NO_DATA, value: NO_DATA, headers: [] }
    const offset = { partition: {}, offset: {} }
    for (const _ of ['first', 'second']) {
      const batches = [
        { records: Array(250).fill(row), offset, isSnapshot: true },
        { records: Array(99).fill(row), offset },
      ]
      const nothing = async () => undefined
      const task = { poll: async () => batches.shift(), committed: nothing, close: nothing }
      await run({ name: 'resent', 'connector.class': 'Numbers' }, { source: async () => task })
    }
    const second = (await broker.records('resent')).slice(349)
    const marked = (await broker.records('resent')).filter(({ headers }) => headers.length > 0)
    expect(marked).toEqual([...second.slice(0, 100), second[199]])
    expect(snapshotStartsOf(marked[0]!.headers)).toEqual([Number(second[0]!.offset)])
  })

  it('creates no topic that its user may not create', async () => {
    await expect(runSource('forbidden').result).rejects.toMatchObject({
      failure: { kind: 'denied' },
    })
    expect(await topicExists(client, 'forbidden')).toBe(false)
  })

  it("is held to the operator's hosts and folders", async () => {
    await runSource('limited', {}, async ({ refuseAddress, openStore }) => {
      expect(refuseAddress('db', '10.0.0.1')).toMatch('allowed.hosts')
      const url = `file:${inject('sharedFolder')}`
      await expect(openStore({ url })).rejects.toThrow('allowed.folders')
    }).result
  })

  it('has no secret in its log or its progress', async () => {
    const reports = await runSource('secretive', {}, async ({ logger, report }) => {
      logger.warn({}, 'logged swordfish')
      const text = 'noticed swordfish'
      const notice = noticeOf('advice', { subject: text, text, until: '' })
      report({ phase: 'reported swordfish', notices: [notice] })
    }).result
    expect(reports).toContain(`logged ${REFERENCE}`)
    expect(reports).toContain(`reported ${REFERENCE}`)
    expect(reports).toContain(`noticed ${REFERENCE}`)
    expect(reports).not.toContain('swordfish')
  })
})

/** Runs a source that sends the text to each of the topics. */
function send(topics: readonly string[], config: Config, text = 'a') {
  const value = { schema: { type: 'string', isOptional: false }, value: text } as const
  const records = topics.map((topic) => ({ topic, key: NO_DATA, value, headers: [] }))
  const batches = [{ records, offset: { partition: {}, offset: {} } }]
  const nothing = async () => undefined
  const source = async () => ({
    poll: async () => batches.shift(),
    committed: nothing,
    close: nothing,
  })
  return run({ name: topics[0]!, 'connector.class': 'Numbers', ...config }, { source })
}

it("a transform's warning is in the status", async () => {
  const keys = { type: 'TimestampConverter$Value', 'target.type': 'Timestamp' }
  const config = { transforms: 't', ...prefixed('transforms.t', keys) }
  const reports = await send(['cut'], config, '2024-01-01T00:00:00.000001Z')
  expect(reports).toMatch(/"text":"TimestampConverter.Value, first in the topic cut: .*cuts/)
})

it('a key without effect is in the status', async () => {
  const reports = await send(['idle'], { 'errors.log.include.messages': 'true' })
  expect(reports).toContain('"text":"errors.log.include.messages has no effect')
})

it('a new topic has the settings of the first group that includes it', async () => {
  const groups = prefixed('topic.creation', {
    groups: 'a, a.b',
    ...prefixed('default', { partitions: '2', 'retention.ms': '1000000' }),
    ...prefixed('a', { include: 'x, g.', exclude: 'g2', 'retention.ms': '2000000' }),
    ...prefixed('a.b', { include: 'g.', partitions: '3' }),
  })
  await send(['g1', 'g2', 'g33'], groups)
  const settingsOf = async (name: string) => {
    const [configs] = await describeConfigs(client, [{ type: ResourceType.topic, name }])
    const { topics } = await client.metadata([name])
    return `${topics[0]?.partitions.length} ${configs?.find((it) => it.name === 'retention.ms')?.value}`
  }
  expect(await Promise.all(['g1', 'g2', 'g33'].map(settingsOf))).toEqual([
    '2 2000000',
    '3 604800000',
    '2 1000000',
  ])
})

it('max.request.size is the limit of a record', async () => {
  const upTo = (bytes: number) => ({
    'producer.override.max.request.size': `${bytes}`,
    'topic.creation.default.max.message.bytes': '9000000',
  })
  const text = 'x'.repeat(5e6)
  await expect(send(['large'], upTo(5e6), text)).rejects.toThrow('max.request.size')
  await send(['large'], upTo(6e6), text)
  expect(await broker.records('large')).toHaveLength(1)
})

describe('the error for a bad record', () => {
  const messageOf = (result: Promise<unknown>) =>
    result.then(String, (error: Error) => error.message)
  const LIMIT = { 'producer.override.max.request.size': '1000' }

  it('shows its start, without secrets and control characters', async () => {
    const message = await messageOf(send(['shown'], LIMIT, `swordfish\u009b${'x'.repeat(2_000)}`))
    expect(message).toMatch(/\nThe record: key null, value "\$\{env:PASSWORD\}[ -~]+x…$/)
    expect(withoutRecord(message)).toMatch(/errors.tolerance=all.$/)
  })

  it('shows the bytes that a sink cannot convert, without the schema before them', async () => {
    await broker.produce('unfit', ['{"schema":{"type":"int8"},"payload":300}'])
    const sink: StartSink = async () => ({
      open: async () => [],
      put: async ({ positions }) => positions,
      close: async () => undefined,
    })
    const config = { name: 'unfit', 'connector.class': 'Lines', topics: 'unfit' }
    const message = await messageOf(
      run({ ...config, 'value.converter': 'JsonConverter' }, { sink }),
    )
    expect(message).toMatch(
      /offset 0 of unfit-0.*\nThe record: key null, value \{…,"payload":300\}$/,
    )
  })

  it('shows nothing if a transform is to hide a part', async () => {
    const mask = prefixed('transforms.t', { type: 'MaskField$Value', fields: 'email' })
    const message = await messageOf(send(['masked'], { transforms: 't', ...mask }, 'a@example.com'))
    expect(message).toContain('cannot be transformed')
    expect(message).not.toContain('example')
  })
})

describe('an outage of the registry', () => {
  async function failing(times: number): Promise<Config> {
    let asked = 0
    const server = createServer((_, response) =>
      response.writeHead(asked++ < times ? 503 : 200).end('{"id":1}'),
    )
    await once(server.listen(0, HOST), 'listening')
    onTestFinished(() => void server.close().closeAllConnections())
    const url = `http://${HOST}:${(server.address() as AddressInfo).port}`
    return { 'value.converter': 'AvroConverter', 'value.converter.schema.registry.url': url }
  }

  it('starts the task again without errors.retry.*', async () => {
    await expect(send(['restarted'], await failing(Infinity))).rejects.toMatchObject({
      failure: { kind: 'unavailable' },
    })
  })

  it('is waited out, with pauses of at most errors.retry.delay.max.ms', async () => {
    const retries = prefixed('errors.retry', { timeout: '-1', 'delay.max.ms': '1' })
    await send(['retried'], { ...(await failing(15)), ...retries })
    expect(await broker.records('retried')).toHaveLength(1)
  })

  it('fails the task after errors.retry.timeout, and skips no record', async () => {
    const errors = prefixed('errors', { 'retry.timeout': '50', tolerance: 'all' })
    await expect(send(['late'], { ...(await failing(Infinity)), ...errors })).rejects.toMatchObject(
      {
        failure: { kind: 'invalid', message: expect.stringMatching(/503.*errors\.retry\.timeout/) },
      },
    )
  })
})

describe('a sink', () => {
  /** Runs one on a topic of its name with one record, and stops it after that batch. */
  async function runSink(
    name: string,
    config: Config,
    put: (batch: SinkBatch, context: SinkContext) => Promise<SinkBatch['positions']>,
  ) {
    await broker.produce(name, ['no JSON'])
    const stopping = new AbortController()
    const sink: StartSink = async (context) => ({
      open: async () => [],
      put: async (batch) =>
        batch.positions.length === 0 ? [] : put(batch, context).finally(() => stopping.abort()),
      close: async () => undefined,
    })
    const all = { name, 'connector.class': 'Lines', topics: name, ...config }
    return run(all, { sink }, stopping.signal)
  }
  const groupOffset = async (name: string) =>
    (await offsetsOf(client, { name, type: 'sink' }))[0]?.offset['kafka_offset']
  const deadLettersIn = (topic: string) => ({
    'errors.tolerance': 'all',
    'errors.deadletterqueue.topic.name': topic,
    'errors.deadletterqueue.context.headers.enable': 'true',
  })

  it('commits the positions that it has stored, and not those that it has read', async () => {
    await runSink('buffered', {}, async () => [])
    await runSink('stored', {}, async ({ positions }) => positions)
    expect([await groupOffset('buffered'), await groupOffset('stored')]).toEqual([0, 1])
  })

  it.each([
    ['enveloped', '{"schema":{"type":"int8"},"payload":1}', true],
    ['versioned', '{"schema":"v1","payload":1}', false],
    ['wider', '{"schema":{"type":"int8"},"payload":1,"id":2}', false],
  ])('warns only of an envelope that is read as plain JSON: %s', async (name, value, warns) => {
    await broker.produce(name, [value])
    const config = {
      'value.converter': 'JsonConverter',
      'value.converter.schemas.enable': 'false',
      'errors.tolerance': 'all',
    }
    const reports = await runSink(name, config, async ({ positions }) => positions)
    expect(reports.includes('"text":"Records have a schema')).toBe(warns)
  })

  it.each([
    ['drafted', '', 'draft'],
    ['given-up', 'b', 'task'],
  ])('gets each good record once and in order: %s', async (name, refused, receiver) => {
    await broker.produce(name, ['"a"', 'no JSON', '"b"', '"c"'])
    const stopping = new AbortController()
    const got: unknown[] = []
    const put = async (by: string, { records, positions }: SinkBatch) => {
      got.push(...records.map(({ value, origin }) => [by, origin.offset, value.value]))
      if (positions[0]?.offset === 4) stopping.abort()
      return positions
    }
    const sink: StartSink = async () => ({
      open: async () => [],
      put: (batch) => put('task', batch),
      draft: () => ({
        add: ({ value }) => value.value !== refused,
        put: async (positions, records) => put('draft', { records: await records(), positions }),
      }),
      close: async () => undefined,
    })
    const config = {
      ...{ name, 'connector.class': 'Lines', topics: name, ...deadLettersIn(`${name}-dead`) },
      ...{ 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'false' },
    }
    await run(config, { sink }, stopping.signal)
    expect(got).toEqual([
      [receiver, 0, 'a'],
      [receiver, 2, 'b'],
      [receiver, 3, 'c'],
    ])
    expect(await broker.records(`${name}-dead`)).toHaveLength(1)
    expect(await groupOffset(name)).toBe(4)
  })

  describe('that takes a batch in pieces', () => {
    const VALUES = Array.from({ length: 2 * PIECE_RECORDS + 5 }, (_, at) => `${at}`).with(3, 'bad')

    function runInPieces(name: string, config: Config, got: number[][]) {
      const stopping = new AbortController()
      const putFirst = async (records: SinkBatch['records']) => {
        if (records.length > 0) got.push(records.map(({ origin }) => origin.offset))
      }
      const put = async ({ records, positions }: SinkBatch) => {
        await putFirst(records)
        if (positions[0]?.offset === VALUES.length) stopping.abort()
        return positions
      }
      const sink = async () => ({ open: async () => [], putFirst, put, close: async () => {} })
      const json = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'false' }
      const all = { name, 'connector.class': 'Lines', topics: name, ...json, ...config }
      return run(all, { sink }, stopping.signal)
    }

    it('gets each good record once and in order', async () => {
      await broker.produce('pieces', VALUES)
      const got: number[][] = []
      await runInPieces('pieces', deadLettersIn('pieces-dead'), got)
      expect(got.map(({ length }) => length)).toEqual([PIECE_RECORDS, PIECE_RECORDS, 4])
      expect(got.flat()).toEqual([...VALUES.keys()].toSpliced(3, 1))
      expect(await broker.records('pieces-dead')).toHaveLength(1)
      expect(await groupOffset('pieces')).toBe(VALUES.length)
    })

    it('gets no piece before the dead letters of its records are stored', async () => {
      await broker.produce('held-pieces', VALUES)
      // A compacted topic refuses a record without a key.
      await broker.createTopics([{ name: 'held-dead', configs: { 'cleanup.policy': 'compact' } }])
      const got: number[][] = []
      const result = runInPieces('held-pieces', deadLettersIn('held-dead'), got)
      await expect(result).rejects.toThrow('takes no record without a key')
      expect(got).toEqual([])
    })
  })

  it('reads an aborted record with read_uncommitted', async () => {
    await broker.createTopics([{ name: 'aborted' }])
    const writer = await Writer.takeOver(client, 'aborting')
    const aborted = writer.transact(async (send) => {
      await send([{ topic: 'aborted', key: null, value: Buffer.from('undone') }])
      const all = () => broker.records('aborted', { isolationLevel: 'read_uncommitted' })
      await expect.poll(all).toHaveLength(1)
      throw new Error('undo')
    })
    await expect(aborted).rejects.toThrow('undo')
    let first: unknown
    const config = { 'consumer.override.isolation.level': 'read_uncommitted' }
    await runSink('aborted', config, async ({ records }) => {
      first = records[0]?.value.value
      return []
    })
    expect(first).toBe('undone')
  })

  it('does not pass a record whose dead letter the broker refuses', async () => {
    // A compacted topic refuses a record without a key.
    await broker.createTopics([{ name: 'keyed', configs: { 'cleanup.policy': 'compact' } }])
    const config = { 'value.converter': 'JsonConverter', ...deadLettersIn('keyed') }
    const result = runSink('refused', config, async ({ positions }) => positions)
    await expect(result).rejects.toThrow('takes no record without a key')
    expect(await groupOffset('refused')).toBe(0)
  })

  it('has no secret in the headers of a dead letter', async () => {
    await runSink('rejected', deadLettersIn('dead'), async ({ records, positions }, { reject }) => {
      await reject(records[0]!, new DataError('swordfish is wrong'))
      return positions
    })
    const [letter] = await broker.records('dead')
    expect(letter?.headers.map(({ value }) => `${value}`)).toContain(`${REFERENCE} is wrong`)
  })

  it('cannot store its state after another worker has taken over', async () => {
    let outcome: unknown
    const result = runSink('fenced', {}, async ({ positions }, { state }) => {
      await Writer.takeOver(client, 'fenced')
      outcome = await state.write([[positions[0]!, { files: 1 }]]).catch((error) => error)
      return []
    })
    await expect(result).rejects.toMatchObject({ failure: { kind: 'unavailable' } })
    expect(outcome).toBeInstanceOf(FencedError)
  })
})

describe('a sink of a table', () => {
  const EVENT = '{"op":"c","source":{},"after":{"id":1}}'
  const LOST = /retention has removed the first records of \w+, so rows.*new snapshot/
  const expire = (topic: string, offset: number) =>
    deleteRecords(client, [{ topic, partition: 0, offset }])

  /** Runs a sink until it has nothing more to read or to report, and resolves to its warnings. */
  async function warningsOf(name: string, readsTables = false, more = {}): Promise<string> {
    const stopping = new AbortController()
    let idlePuts = 0
    const sink: StartSink = async () => ({
      readsTables,
      open: async () => [],
      put: async ({ positions }) => {
        idlePuts = positions.length === 0 ? idlePuts + 1 : 0
        if (idlePuts === 4) stopping.abort()
        return positions
      },
      close: async () => undefined,
    })
    const json = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'false' }
    const config = { name, 'connector.class': 'Lines', topics: name, ...json, ...more }
    const reports = JSON.parse(await run(config, { sink }, stopping.signal))
    return reports
      .findLast(({ progress }) => progress)
      .notices.map(({ text }) => text)
      .join('\n')
  }

  it('warns of a lost start, also after a restart, until a new snapshot covers it', {
    tags: 'system',
  }, async () => {
    await broker.produce('cut_events', [EVENT, EVENT])
    await expire('cut_events', 1)
    expect(await warningsOf('cut_events')).toMatch(LOST)
    expect(await warningsOf('cut_events')).toMatch(LOST)
    await broker.produce('cut_events', [{ value: EVENT, headers: { [SNAPSHOT_HEADER]: '[2]' } }])
    expect(await warningsOf('cut_events')).toBe('')
    expect(await warningsOf('cut_events')).toBe('')
  })

  it('has no warning for records that expire after it has stored them', {
    tags: 'system',
  }, async () => {
    await broker.produce('followed', [EVENT, EVENT])
    expect(await warningsOf('followed')).toBe('')
    await expire('followed', 2)
    expect(await warningsOf('followed')).toBe('')
    await resetOffsets(client, { name: 'followed', type: 'sink' })
    expect(await warningsOf('followed')).toMatch('all records of followed. If it holds a table')
  })

  it.each([
    ['plain', false, {}, /^$/],
    ['upserted', true, {}, LOST],
    ['latest', true, { 'consumer.override.auto.offset.reset': 'latest' }, /^$/],
  ])(
    'tells a table from a stream: %s',
    { tags: 'system' },
    async (name, readsTables, config, expected) => {
      await broker.produce(name, ['{"id":1}', '{"id":2}'])
      await expire(name, 1)
      expect(await warningsOf(name, readsTables, config)).toMatch(expected)
    },
  )

  it('warns if compaction has passed it while it was stopped for too long', {
    tags: 'system',
  }, async () => {
    const configs = { 'cleanup.policy': 'compact', 'delete.retention.ms': '1' }
    const eager = { 'max.compaction.lag.ms': '1000', 'min.cleanable.dirty.ratio': '0' }
    await broker.createTopics([{ name: 'passed', configs: { ...configs, ...eager } }])
    await broker.produce('passed', [{ key: 'a', value: EVENT }])
    expect(await warningsOf('passed')).toBe('')
    await broker.produce('passed', [
      { key: 'a', value: null },
      { key: 'b', value: EVENT },
    ])
    const left = async () => broker.clock.advance('10s').then(() => broker.records('passed'))
    await expect.poll(left).toHaveLength(1)
    await broker.clock.reset()
    expect(await warningsOf('passed')).toMatch('deleted rows may remain')
    await resetOffsets(client, { name: 'passed', type: 'sink' })
    expect(await warningsOf('passed')).toBe('')
  })
})
