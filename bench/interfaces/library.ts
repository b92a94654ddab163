// The library, which runs in this process, and the broker of a test.
import { deepEqual, equal, ok } from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { goProgram } from '../../compat-tests/runner/toolchains.ts'
import { within } from '../../compat-tests/servers/until.ts'
import type * as Ottla from '../../src/embed/index.ts'
import { onLoopback } from '../../test/cloud-sdks.ts'
import { pause } from '../measuring.ts'
import { stopped } from '../processes.ts'
import { ownMs, serverMs } from './cpu.ts'
import { JSON_FLOOR, jsonFloor } from './floors.ts'
import { avroSchema, orderLines, orders } from './inputs.ts'
import { inputOf, type Row, type Turn } from './row.ts'
import { kafkaAt, type Stage } from './stage.ts'

type Library = typeof Ottla
type Test = (library: Library) => Promise<void>

const libraryOf = (stage: Stage): Promise<Library> =>
  import(pathToFileURL(join(stage.dist, 'index.js')).href)
const recordsOf = (count: number) => orders(count).map((value) => ({ key: value.id, value }))
const idOf = (record: Ottla.StoredRecord) => (record.json() as { id: string }).id

/** A test that starts its own Kafka, stores a record, and reads it. */
function testOn(
  start: (library: Library) => Promise<Ottla.EmbeddedKafka>,
  options?: Ottla.ProduceOptions,
): Test {
  const records = recordsOf(1)
  return async (library) => {
    await using kafka = await start(library)
    await kafka.produce('orders', records, options)
    deepEqual((await kafka.records('orders')).map(idOf), [records[0]?.key])
  }
}

const topics = ['orders']
const plainBroker = ({ startBroker }: Library) => startBroker({ topics })

function testRow(name: string, what: string, aim: number, count: number, test: Test): Row {
  const open = async (stage: Stage) => {
    const library = await libraryOf(stage)
    const turnOf =
      (each: Test): Turn =>
      (input) =>
        ownMs(async () => {
          for (let done = 0; done < input.count; done++) await each(library)
        })
    return { own: turnOf(test), peer: turnOf(testOn(plainBroker)) }
  }
  const sizes = { small: inputOf(2), large: inputOf(count) }
  return { name, what: `${what}, a test`, peer: 'a plain broker with JSON', aim, ...sizes, open }
}

async function openRecords(stage: Stage) {
  const broker = stage.use(await (await libraryOf(stage)).startBroker())
  const own: Turn = async ({ count }) => {
    const records = recordsOf(count)
    await broker.reset()
    return ownMs(async () => {
      await broker.produce('orders', records)
      equal(new Set((await broker.records('orders')).map(idOf)).size, count)
    })
  }
  return { own, peer: jsonFloor(stage) }
}

const WAIT_MS = 1_000

async function openWait(stage: Stage) {
  const broker = stage.use(await (await libraryOf(stage)).startBroker())
  const isLate = (record: Ottla.StoredRecord) => idOf(record) === 'late'
  const late = () => broker.produce('orders', [{ value: { id: 'late' } }])
  const afterOrders =
    (find: (count: number) => Promise<Ottla.StoredRecord[]>): Turn =>
    async ({ count }) => {
      await broker.reset()
      await broker.produce('orders', recordsOf(count))
      return ownMs(async () => equal((await find(count))[0]?.offset, count))
    }
  /** The wanted record comes a while after the wait has seen all older ones. */
  const wait = async (count: number) => {
    const seenAll = Promise.withResolvers<void>()
    const where = (record: Ottla.StoredRecord) => {
      if (record.offset === count - 1) seenAll.resolve()
      return isLate(record)
    }
    const sent = seenAll.promise.then(() => pause(WAIT_MS)).then(late)
    const found = broker.waitForRecords('orders', { where, timeoutMs: 60_000 })
    return (await Promise.all([found, sent]))[0]
  }
  const pass = async () => {
    await late()
    return (await broker.records('orders')).filter(isLate)
  }
  return { own: afterOrders(wait), peer: afterOrders(pass) }
}

async function openReset(stage: Stage) {
  const { startBroker } = await libraryOf(stage)
  const withTopics =
    (
      clear: (broker: Ottla.EmbeddedBroker, topics: string[]) => Promise<Ottla.EmbeddedBroker>,
    ): Turn =>
    async ({ count }) => {
      const topics = Array.from({ length: count }, (_, at) => `orders-${at}`)
      let broker = await startBroker({ topics })
      try {
        for (const [at, line] of orderLines(count).entries())
          await broker.produce(topics[at]!, [line])
        const ms = await ownMs(async () => {
          broker = await clear(broker, topics)
        })
        deepEqual(await broker.records(topics.at(-1)!), [])
        return ms
      } finally {
        await broker.close()
      }
    }
  return {
    own: withTopics((broker) => broker.reset({ declared: true }).then(() => broker)),
    peer: withTopics((broker, topics) => broker.close().then(() => startBroker({ topics }))),
  }
}

/** Creates a topic, sends ten records, reads them in a group, and deletes the topic. */
async function kafkajsTest(address: string, topic: string): Promise<void> {
  const kafka = kafkaAt(address)
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 10 })
  const [admin, producer, sent] = [kafka.admin(), kafka.producer(), orderLines(10)]
  const [received, all] = [[] as string[], Promise.withResolvers<void>()]
  try {
    await Promise.all([admin.connect(), producer.connect(), consumer.connect()])
    ok(await admin.createTopics({ topics: [{ topic, numPartitions: 2 }] }))
    await producer.send({ topic, messages: sent.map((value) => ({ value, partition: 0 })) })
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message }) => {
        if (received.push(String(message.value)) === sent.length) all.resolve()
      },
    })
    await within('the records arrive', all.promise)
    await consumer.stop()
    await admin.deleteTopics({ topics: [topic] })
  } finally {
    await Promise.all([consumer.disconnect(), producer.disconnect(), admin.disconnect()])
  }
  deepEqual(received, sent)
}

async function openKafkajs(stage: Stage) {
  const program = goProgram('kfake', '../bench/baselines/kfake')
  const child = stage.adopt(spawn(program, { stdio: ['ignore', 'pipe', 'inherit'] }), stopped)
  const [line] = await within('kfake listens', once(child.stdout, 'data'))
  const kfake = { pid: child.pid!, address: onLoopback(`kafka://${`${line}`.trim()}`).host }
  // These are the defaults of `ottla run`.
  const settings = { 'group.initial.rebalance.delay.ms': '0', 'offsets.topic.num.partitions': '1' }
  const turnOn =
    (server: typeof kfake): Turn =>
    ({ count }) =>
      serverMs([server], async () => {
        for (let done = 0; done < count; done++) await kafkajsTest(server.address, stage.newName())
      })
  return { own: turnOn(await stage.node([], settings, true)), peer: turnOn(kfake) }
}

export const LIBRARY_ROWS: readonly Row[] = [
  testRow(
    'start-tls',
    '`startBroker` with TLS',
    2,
    15,
    testOn(({ startBroker }) => startBroker({ topics, tls: true })),
  ),
  testRow(
    'start-cluster',
    '`startCluster`',
    4,
    10,
    testOn(({ startCluster }) => startCluster({ topics })),
  ),
  testRow(
    'library-schema',
    '`broker.produce` with a new Avro schema',
    2,
    8,
    testOn(plainBroker, { valueSchema: { schema: avroSchema() } }),
  ),
  {
    name: 'library-records',
    what: '`broker.produce` and `records`, a record',
    peer: JSON_FLOOR,
    small: inputOf(1_000),
    large: inputOf(30_000),
    open: openRecords,
  },
  {
    name: 'library-wait',
    what: `\`waitForRecords\` for ${WAIT_MS / 1_000} s, an older record`,
    peer: 'one pass of `records`',
    small: inputOf(1_000),
    large: inputOf(20_000),
    open: openWait,
  },
  {
    name: 'library-reset',
    what: '`reset`, a topic',
    peer: 'a new broker',
    aim: 1,
    small: inputOf(5),
    large: inputOf(300),
    open: openReset,
  },
  {
    name: 'kafkajs-test',
    what: "the broker's share of a small test with kafkajs",
    peer: 'kfake',
    aim: 1.5,
    small: inputOf(2),
    large: inputOf(20),
    open: openKafkajs,
  },
]
