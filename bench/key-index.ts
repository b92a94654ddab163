/**
 * node bench/key-index.ts [--few 1000000 --many 10000000 --rounds 5 --seconds 1]
 *   [--only produce|look-ups] [--client frames|java|librdkafka] [--value-bytes 300]
 * Measures the produce rate of a topic with a key index against a plain one. Then, for a partition
 * with many keys against one with few: the time of a look-up and of a start, and the memory per
 * key. `frames` sends prebuilt requests, so that the broker alone sets the rate. Exits with 1 if an
 * aim is missed.
 */
import { rmSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { ErrorCode } from '#protocol'
import { stampCrc } from '../src/records/batch.ts'
import { buildBatch } from '../src/records/build.ts'
import { expectedOffsetHeader } from '../src/records/expected-offset.ts'
import { partitionOfKey } from '../src/records/key-partition.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { RawClient, requestFrame, responseIn } from '../test/raw-client.ts'
import {
  median,
  pause,
  printLine,
  processorMs,
  residentMegabytes,
  temporaryFolder,
} from './measuring.ts'
import { OrderClients } from './order-clients.ts'
import { type Server, startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    few: { type: 'string', default: '1000000' },
    many: { type: 'string', default: '10000000' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '1' },
    only: { type: 'string' },
    client: { type: 'string', default: 'frames' },
    'value-bytes': { type: 'string', default: '300' },
  },
})
const rounds = Number(options.rounds)
const seconds = Number(options.seconds)
const PARTITIONS = 4
const IN_FLIGHT = 5
const REQUEST_BYTES = 256 * 1024
const PRODUCED_KEYS = 200_000
const FILL_BATCH_RECORDS = 200
const LOOK_UPS = 2_000
const AIMS = { produce: 0.7, lookUp: 2, bytesPerKey: 32 }

const keyOf = (number: number) => Buffer.from(`account-${String(number).padStart(10, '0')}`)

function produceRequest(name: string, batches: readonly Buffer[]) {
  const partitionData = batches.map((records, index) => ({ index, records }))
  return { acks: -1, timeoutMs: 60_000, topicData: [{ name, partitionData }] }
}

async function createTopic({ port }: Server, name: string, count: number, isIndexed: boolean) {
  const client = await BrokerClient.connect(port)
  const configs = [{ name: 'ottla.key.index', value: `${isIndexed}` }]
  const topics = [{ name, numPartitions: count, replicationFactor: 1, assignments: [], configs }]
  await client.send('CreateTopics', 7, { topics, timeoutMs: 30_000 })
  client.close()
}

/** Sends the frames that `next` returns, and resolves to their number. */
async function pipeline({ port }: Server, next: (sent: number) => Buffer | undefined) {
  const client = await RawClient.connect(port)
  let sent = 0
  for (let frame = next(sent); frame !== undefined; frame = next(sent)) {
    client.send(frame)
    if (++sent >= IN_FLIGHT) await client.responses(sent - IN_FLIGHT + 1)
  }
  await client.responses(sent)
  client.destroy()
  for (const frame of client.frames) {
    const answers = responseIn('Produce', 9, frame).responses[0]?.partitionResponses ?? []
    const refused = answers.find(({ errorCode }) => errorCode !== ErrorCode.NONE)
    if (refused !== undefined) throw new Error(`refused: ${refused.errorMessage}`)
  }
  return sent
}

type Load = (server: Server, topic: string) => Promise<{ records: number; seconds: number }>

function framesLoad(): Load {
  const value = Buffer.alloc(Number(options['value-bytes']), 'x')
  const count = Math.ceil(REQUEST_BYTES / PARTITIONS / (value.length + 30))
  const keys = Array.from({ length: PARTITIONS }, (): Buffer[] => [])
  for (let number = 0; number < PRODUCED_KEYS; number++) {
    const key = keyOf(number)
    keys[partitionOfKey(key, 0, key.length, PARTITIONS)]?.push(key)
  }
  const frames: Buffer[] = []
  while (keys.every(({ length }) => length >= count)) {
    const batches = keys.map((left) => {
      const records = left.splice(-count).map((key) => ({ key, value }))
      return buildBatch({ records, timestampMs: Date.now() })
    })
    frames.push(requestFrame('Produce', 9, 0, produceRequest('orders', batches)))
  }
  return async (server) => {
    const startMs = performance.now()
    const isOver = () => performance.now() - startMs > seconds * 1000
    const sent = await pipeline(server, (at) => (isOver() ? undefined : frames[at % frames.length]))
    return { records: sent * count * PARTITIONS, seconds: (performance.now() - startMs) / 1000 }
  }
}

function stockLoad(): Load {
  const clients = new OrderClients()
  const client =
    options.client === 'java'
      ? ({ library: 'java', load: 'produce' } as const)
      : ({
          library: 'librdkafka',
          load: 'produce',
          properties: { partitioner: 'murmur2_random' },
        } as const)
  return ({ host, port }, topic) =>
    clients.send(client, { address: `${host}:${port}`, topic, seconds, maxRecords: 1e8 })
}

/** Resolves when the server has finished its work in the background. */
async function untilIdle({ pid }: Server): Promise<void> {
  for (let before = -100; processorMs(pid) - before > 10; await pause(200)) {
    before = processorMs(pid)
  }
}

async function measureProducing(): Promise<boolean> {
  const load = options.client === 'frames' ? framesLoad() : stockLoad()
  const [plain, indexed] = [await startOttla(), await startOttla()]
  const turn = async (server: Server) => {
    const beforeMs = processorMs(server.pid)
    const sent = await load(server, 'orders')
    await untilIdle(server)
    const ns = ((processorMs(server.pid) - beforeMs) * 1e6) / sent.records
    return { rate: sent.records / sent.seconds, ns }
  }
  try {
    await createTopic(plain, 'orders', PARTITIONS, false)
    await createTopic(indexed, 'orders', PARTITIONS, true)
    const turns = []
    for (let round = -1; round < rounds; round++) {
      const early = round % 2 === 0 ? undefined : await turn(indexed)
      const pair = { plain: await turn(plain), indexed: early ?? (await turn(indexed)) }
      if (round >= 0) turns.push(pair)
    }
    const ratio = median(turns.map((pair) => pair.indexed.rate / pair.plain.rate))
    printLine({
      figure: `produce (${options.client})`,
      plainPerSecond: median(turns.map((pair) => pair.plain.rate)),
      ratio,
      plainBrokerNsPerRecord: median(turns.map((pair) => pair.plain.ns)),
      indexedBrokerNsPerRecord: median(turns.map((pair) => pair.indexed.ns)),
    })
    return ratio >= AIMS.produce
  } finally {
    await Promise.all([plain.stop(), indexed.stop()])
  }
}

/** Writes one record for each key, whose number is its offset. */
async function fill(folder: string, keyCount: number): Promise<void> {
  const server = await startOttla({ folder })
  await createTopic(server, 'accounts', 1, true)
  const records = Array.from({ length: FILL_BATCH_RECORDS }, (_, number) => {
    return { key: keyOf(number), value: Buffer.from('0') }
  })
  const batch = buildBatch({ records, timestampMs: Date.now() })
  const digitsAt = records.map(({ key }) => batch.indexOf(key) + key.length - 10)
  await pipeline(server, (sent) => {
    const first = sent * FILL_BATCH_RECORDS
    if (first >= keyCount) return undefined
    for (const [index, at] of digitsAt.entries()) {
      batch.latin1Write(String(first + index).padStart(10, '0'), at)
    }
    stampCrc(batch)
    return requestFrame('Produce', 9, 0, { ...produceRequest('accounts', [batch]), acks: 1 })
  })
  await untilIdle(server)
  await server.stop()
}

async function timed(work: (number: number) => Promise<void>, keyCount: number): Promise<number> {
  const times: number[] = []
  for (let done = 0; done < LOOK_UPS; done++) {
    const startMs = performance.now()
    await work(Math.floor(Math.random() * keyCount))
    times.push((performance.now() - startMs) * 1000)
  }
  return median(times)
}

async function lookUp(folder: string, keyCount: number) {
  const beginMs = performance.now()
  const server = await startOttla({ folder })
  await server.ready()
  const client = await BrokerClient.connect(server.port)
  const page = { maxRecords: 1, maxBytes: 1, fromOffset: -1, beforeOffset: -1, asOfMs: -1 }
  const read = async (number: number) => {
    const request = { topic: 'accounts', key: keyOf(number), oldestFirst: false, ...page }
    const { records, errorMessage } = await client.send('OttlaReadKey', 0, request)
    if (records[0]?.offset !== number) throw new Error(`key ${number}: ${errorMessage}`)
  }
  // A conflict takes a look-up, and no sync.
  const conflict = async (number: number) => {
    const records = [{ key: keyOf(number), value: null, headers: [expectedOffsetHeader(-1)] }]
    const batch = buildBatch({ records, timestampMs: Date.now() })
    const { responses } = await client.send('Produce', 9, produceRequest('accounts', [batch]))
    const message = responses[0]?.partitionResponses[0]?.errorMessage
    if (!message?.endsWith(` ${number}`)) throw new Error(`key ${number}: ${message}`)
  }
  try {
    await read(0)
    const firstReadMs = performance.now() - beginMs
    const readUs = await timed(read, keyCount)
    const conflictUs = await timed(conflict, keyCount)
    return { firstReadMs, readUs, conflictUs, residentMB: residentMegabytes(server.pid) }
  } finally {
    client.close()
    await server.stop()
  }
}

async function measureLookUps(): Promise<boolean> {
  const [few, many] = [Number(options.few), Number(options.many)]
  const [ofFew, ofMany] = [temporaryFolder('few-keys'), temporaryFolder('many-keys')]
  try {
    await fill(ofFew, few)
    await fill(ofMany, many)
    const pairs = []
    for (let round = 0; round < rounds; round++) {
      const early = round % 2 === 0 ? undefined : await lookUp(ofMany, many)
      pairs.push({ few: await lookUp(ofFew, few), many: early ?? (await lookUp(ofMany, many)) })
    }
    let isMet = true
    for (const figure of ['readUs', 'conflictUs', 'firstReadMs'] as const) {
      const ratio = median(pairs.map((pair) => pair.many[figure] / pair.few[figure]))
      printLine({ figure, few: median(pairs.map((pair) => pair.few[figure])), ratio })
      if (figure !== 'firstReadMs') isMet &&= ratio <= AIMS.lookUp
    }
    const megabytes = median(pairs.map((pair) => pair.many.residentMB - pair.few.residentMB))
    const bytesPerKey = (megabytes * 2 ** 20) / (many - few)
    printLine({ figure: 'resident memory', bytesPerKey })
    return isMet && bytesPerKey <= AIMS.bytesPerKey
  } finally {
    for (const folder of [ofFew, ofMany]) rmSync(folder, { recursive: true, force: true })
  }
}

const met = [
  options.only === 'look-ups' || (await measureProducing()),
  options.only === 'produce' || (await measureLookUps()),
]
process.exit(met.every(Boolean) ? 0 : 1)
