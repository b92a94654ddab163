/** What a connector's process does, in this process, with plugins that each test writes. */
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest'
import type { KafkaClient } from '../../../../../src/client/kafka-client.ts'
import { topicExists } from '../../../../../src/client/topic-existence.ts'
import { type EmbeddedBroker, startBroker } from '../../../../../src/embed/index.ts'
import { nodeHttp } from '../../../../../src/env/node/http.ts'
import { openObjectStore } from '../../../../../src/env/node/stores/open-store.ts'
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
import { offsetsOf } from '../../../../../src/services/connect/runtime/offsets.ts'
import { taskSettingsOf } from '../../../../../src/services/connect/runtime/prepare.ts'
import { workWith } from '../../../../../src/services/connect/runtime/worker/work.ts'
import { Writer } from '../../../../../src/services/connect/runtime/writer.ts'
import { validate } from '../../../../../src/services/connect/validation/validate.ts'
import { clusterClient } from '../../../../cluster-client.ts'
import { plugins } from '../../../../slow/connect-runtime/plugins.ts'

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
): Promise<string> {
  const defaults = { 'key.converter': 'StringConverter', 'value.converter': 'StringConverter' }
  const plan = taskSettingsOf(validate(config, { plugins, defaults }).settings!)
  const reports: unknown[] = []
  await workWith({ http: nodeHttp, openStore: openObjectStore, load: async () => plugin })(
    {
      ...{ jobId: '1', plan, limits: LIMITS, secrets: [[REFERENCE, 'swordfish']] },
      ...{ counts: countsIn({}), logLevel: 'INFO', topicsVersion: '1' },
    },
    {
      ...{ client, signal, mayRead: async () => true, onNotice: () => undefined },
      refusal: async (use, topic) => (`${use} ${topic}` === 'create forbidden' ? 'no' : undefined),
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
      report({ warnings: ['reported swordfish'] })
    }).result
    expect(reports).toContain(`logged ${REFERENCE}`)
    expect(reports).toContain(`reported ${REFERENCE}`)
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

  it('does not pass a record whose dead letter the broker refuses', async () => {
    // A compacted topic refuses a record without a key.
    await broker.createTopics([{ name: 'keyed', configs: { 'cleanup.policy': 'compact' } }])
    const config = { 'value.converter': 'JsonConverter', ...deadLettersIn('keyed') }
    const result = runSink('refused', config, async ({ positions }) => positions)
    await expect(result).rejects.toThrow('INVALID_RECORD')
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
