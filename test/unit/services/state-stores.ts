/** The stores of the services, each behind the same two functions, for `state-topics.test.ts`. */
import { onTestFinished } from 'vitest'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { Publisher } from '../../../src/client/publisher.ts'
import { OWN_TOPICS, QUERY_STATE_PREFIX, SCHEMAS_TOPIC } from '../../../src/config/own-topics.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import * as kinesis from '../../../src/gateways/kinesis/streams/state-log.ts'
import { Store as DeviceStore } from '../../../src/gateways/mqtt/iot-hub/state/store.ts'
import type { Device } from '../../../src/gateways/mqtt/iot-hub/state/stored.ts'
import { SessionTable } from '../../../src/gateways/mqtt/store/session-table.ts'
import { StateLog } from '../../../src/gateways/mqtt/store/state-log.ts'
import { Kind } from '../../../src/gateways/mqtt/store/topic.ts'
import { Store as PubSubStore } from '../../../src/gateways/pubsub/store.ts'
import { NO_RECORD } from '../../../src/records/expected-offset.ts'
import { readEntriesIfAny } from '../../../src/services/connect/runtime/read-entries.ts'
import { Writer as ConnectWriter } from '../../../src/services/connect/runtime/writer.ts'
import { RedriveMarks } from '../../../src/services/console/redrive-marks.ts'
import { inTransaction } from '../../../src/services/console/redrive-transaction.ts'
import { JobStore } from '../../../src/services/jobs/store.ts'
import { SchemaCache } from '../../../src/services/schemas/schema-cache.ts'
import { schemaRecord } from '../../../src/services/schemas/schema-records.ts'
import { Writer as QueryWriter } from '../../../src/services/sql/continuous/output/writer.ts'
import { QueryState } from '../../../src/services/sql/continuous/state/query-state.ts'
import { IndexedTopic } from '../../../src/services/state/indexed-topic.ts'
import { type LogState, StateTopic } from '../../../src/services/state/state-topic.ts'
import { settingsOfNew } from '../../../src/services/webhooks/settings.ts'
import { Store as WebhookStore } from '../../../src/services/webhooks/store.ts'

/** What one node has of a state topic. Names are digits. */
export interface Store {
  /** Stores one record, unless the topic has the name. */
  add(name: string): Promise<unknown>
  names(): Promise<string[]>
}

type Open = (client: KafkaClient) => Store

function publisherOf(client: KafkaClient): Publisher {
  const publisher = new Publisher(client)
  onTestFinished(() => publisher.close())
  return publisher
}

function plain(open: (state: LogState) => StateTopic): Store {
  const keys = new Set<string>()
  const topic = open({ apply: ({ key }) => keys.add(key), clear: () => keys.clear() })
  return {
    add: (key) =>
      topic.change(() => ({ records: keys.has(key) ? [] : [{ key, value: '' }], result: 0 })),
    names: () => topic.catchUp().then(() => [...keys]),
  }
}

function jobs(plural: string): Open {
  return (client) => {
    const store = new JobStore({ noun: 'job', plural }, client, quietLogger)
    const rest = { generation: 1, createdAt: 0, changedAt: 0, reads: [], writes: [], groups: [] }
    const job = { wanted: 'stopped', creator: null, definition: {}, ...rest } as const
    return {
      add: (name) => store.change(() => store.named(name) ?? { id: name, name, ...job }),
      names: () => store.catchUp().then(() => store.all.map(({ name }) => name)),
    }
  }
}

const SUBSCRIPTION = {
  ...settingsOfNew({ name: 'any', topic: 'orders', url: 'http://127.0.0.1:1/' }),
  ...{ id: '0'.repeat(16), topic: 'orders', createdAt: 0, previousSecret: null },
  ...{ secret: `whsec_${'A'.repeat(32)}`, lastFailure: null, problem: null, redrive: null },
  deadLetters: { topicId: '', offsets: [] },
  ...{ state: 'paused', owner: null, editors: [] },
} as const

/** A topic that is added to `OWN_TOPICS` needs a row. Null is for one that has no state. */
const OF_SERVICES: Record<keyof typeof OWN_TOPICS, Open | null> = {
  webhooks(client) {
    const store = new WebhookStore(client, quietLogger)
    return {
      add: (name) => store.put(() => store.get(name) ?? { name, ...SUBSCRIPTION }),
      names: () => store.catchUp().then(() => store.all.map(({ name }) => name)),
    }
  },
  queries: jobs('queries'),
  connectors: jobs('connectors'),
  connectOffsets: (client) => ({
    async add(name) {
      const writer = await ConnectWriter.takeOver(client, 'test')
      if (writer.entries.get('offset', { name })) return
      await writer.commit({ entries: [{ kind: 'offset', id: { name }, value: {} }] })
      // Readers see it when its marker is stored, which the next takeover waits for.
      await ConnectWriter.takeOver(client, 'test')
    },
    names: async () =>
      (await readEntriesIfAny(client, 'test')).all('offset').map(({ id }) => String(id['name'])),
  }),
  kinesis(client) {
    const log = new kinesis.StateLog(client, publisherOf(client))
    const recordsFor = (id: number) =>
      log.writers.has(id) ? [] : [kinesis.writerRecord(id, { term: '', stoppedFor: [] })]
    return {
      add: (name) => log.change(() => ({ records: recordsFor(Number(name)), result: 0 })),
      names: () => log.catchUp().then(() => [...log.writers.keys()].map(String)),
    }
  },
  // `Claims` uses its topic only in a cluster, and does not list what it has.
  kinesisClaims(client) {
    const topic = OWN_TOPICS.kinesisClaims.name
    return plain((state) => new StateTopic({ client, topic, transactionalId: topic, state }))
  },
  pubsub(client) {
    const store = new PubSubStore(client, quietLogger)
    const table = store.table<{ name: string }>('test')
    return {
      add: (name) => store.write(() => (table.get(name) ? [] : [table.put({ name })])),
      names: () => store.catchUp().then(() => table.all().map(({ name }) => name)),
    }
  },
  mqtt(client) {
    // After a loss, the gateway makes a new store.
    const open = () => {
      const log = new StateLog(client, { clock: client.world.clock, logger: quietLogger }, () => {
        now = open()
      })
      return { log, table: new SessionTable(log) }
    }
    let now = open()
    onTestFinished(() => now.log.close())
    return {
      async add(name) {
        await now.log.open()
        const change = { kind: Kind.session, expectedOffset: NO_RECORD, keepsTrying: true }
        await now.log.replace({ name, text: '{}', ...change })
      },
      names: () => now.log.catchUp().then(() => [...now.table.rows.keys()]),
    }
  },
  devices(client) {
    const listener = { deviceChanged() {}, sessionChanged() {}, twinChanged() {} }
    const store = new DeviceStore(client, publisherOf(client), quietLogger, listener)
    onTestFinished(() => store.close())
    return {
      async add(name) {
        await store.catchUp()
        await store.change('device', name, (stored) => (stored ? undefined : ({} as Device)))
      },
      names: () => store.catchUp().then(() => [...store.deviceIds]),
    }
  },
  // Messages between nodes, which are deleted after some minutes.
  deviceCalls: null,
  // `OwnerLevels` deletes its claims as their receivers leave, and does not list them.
  eventHubs: indexed(OWN_TOPICS.eventHubs.name),
  // `Markers` reads one key at a time.
  init: indexed(OWN_TOPICS.init.name),
  redrives: ofRedrives,
}

/** Each name is a letter, so far from the others that its mark has a record of its own. */
function ofRedrives(client: KafkaClient): Store {
  const topic = { name: 'letters', topicId: 'id' }
  const placeOf = (name: string) => ({ partition: 0, offset: Number(name) * 1_000_000 })
  return {
    add: (name) =>
      inTransaction(client, topic.name, async (send) => {
        const marks = await RedriveMarks.read(client, topic, true)
        if (!marks.has(placeOf(name))) await send(marks.recordsFor([placeOf(name)], () => 0))
      }),
    async names() {
      const marks = await RedriveMarks.read(client, topic, true)
      return [...'123456789'].filter((name) => marks.has(placeOf(name)))
    },
  }
}

function indexed(topicName: string): Open {
  return (client) => {
    const open = () => {
      const keys = new Set<string>()
      const topic = new IndexedTopic({
        client,
        publisher,
        logger: quietLogger,
        clock: client.world.clock,
        topic: topicName,
        apply(records) {
          for (const { key } of records) keys.add(String(key))
        },
        onLoss() {
          topic.close()
          now = open()
        },
      })
      return { topic, keys }
    }
    const publisher = publisherOf(client)
    let now = open()
    onTestFinished(() => now.topic.close())
    return {
      async add(name) {
        await now.topic.open()
        const key = Buffer.from(name)
        await now.topic.replace({ key, expectedOffset: NO_RECORD, value: key })
      },
      names: () => now.topic.catchUp().then(() => [...now.keys]),
    }
  }
}

function ofQuery(client: KafkaClient): Store {
  const state = new QueryState(client, 'totals')
  const names = async () => {
    await state.readCheckpoint({ storesRows: false, failsOnDataLoss: false })
    const keys: string[] = []
    for await (const { key } of state.liveRecords()) keys.push(key)
    return keys
  }
  return {
    async add(name) {
      const writer = await QueryWriter.takeOver(client, 'totals')
      if ((await names()).includes(name)) return
      await writer.send([state.record(name, Buffer.from(''))])
      await writer.commit()
      await writer.untilVisible()
    },
    names,
  }
}

function ofSchemas(client: KafkaClient): Store {
  const { log, stored } = new SchemaCache(client, SCHEMAS_TOPIC)
  const fields = { version: 1, id: 1, guid: '', schemaType: 'AVRO', schema: '"int"' } as const
  const recordsFor = (subject: string) =>
    stored.subjects.includes(subject)
      ? []
      : [schemaRecord({ subject, references: [], deleted: false, ...fields })]
  return {
    add: (name) => log.change(() => ({ records: recordsFor(name), result: 0 })),
    names: () => log.catchUp().then(() => [...stored.subjects]),
  }
}

/** By topic. Undefined if the topic has no row. */
export const STORES = new Map<string, Open | null | undefined>([
  ...Object.entries(OWN_TOPICS).map(
    ([key, { name }]) => [name, OF_SERVICES[key as keyof typeof OWN_TOPICS]] as const,
  ),
  [`${QUERY_STATE_PREFIX}totals`, ofQuery],
  [SCHEMAS_TOPIC, ofSchemas],
])
