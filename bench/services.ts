/**
 * npx tsx bench/services.ts OTHER_MAIN.js [--rounds 3] [--profile] [--secured] [p99|rates|memory…]
 * Compares this build with another, such as a release, in turns. Linux only; needs wrk.
 *
 * p99: of 1,000 Produce requests a second to one node, while wrk saturates the HTTP gateway of that
 * node, or that of another. Both take the same processors, so the ratio is what a gateway does to
 * its own broker. rates: of each gateway. memory: of a node with all services, after each of those
 * that work with schemas has had one in each format.
 *
 * --secured measures only the rates of the HTTP gateway and Pub/Sub, as a user with ACLs.
 */
import { execFile, spawn } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import {
  median,
  pause,
  printLine,
  processorMs,
  residentMegabytes,
  temporaryFolder,
} from './measuring.ts'
import { publishTo } from './mqtt-clients.ts'
import { generate, stopped } from './processes.ts'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    profile: { type: 'boolean' },
    secured: { type: 'boolean' },
  },
})
const [other, ...parts] = positionals
if (other === undefined) throw new Error('expected the main.js of another build')
const MAINS = [fileURLToPath(new URL('../dist/main.js', import.meta.url)), resolve(other)]
const SECONDS = Number(process.env['OTTLA_BENCH_SECONDS'] ?? 2)
const WARM_SECONDS = Number(process.env['OTTLA_BENCH_WARM_SECONDS'] ?? 4)
const folder = temporaryFolder('services')
let nodes = 0

const SECURITY = [
  '--user=admin:secret',
  '--user=ann:secret',
  '--set=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  '--set=super.users=User:admin',
]
const HEADERS = {
  'content-type': 'application/json',
  ...(options.secured && { authorization: `Basic ${btoa('ann:secret')}` }),
}

async function allowAnn(main: string, address: string): Promise<void> {
  const login = ['security.protocol=SASL_PLAINTEXT', 'sasl.username=admin', 'sasl.password=secret']
  const words = ['acl', 'create', '--allow=ann', '--topic=*', `--brokers=${address}`]
  const properties = login.map((each) => `--property=${each}`)
  await promisify(execFile)(process.execPath, [main, ...words, ...properties])
}

async function startNode(main: string, services: string) {
  const flags = options.profile ? ['--cpu-prof'] : []
  const words = ['serve', '--host=127.0.0.1', '--port=0', `--with=${services}`, '--topic=bench:4']
  const storage = [`--data-dir=${join(folder, `${nodes++}`)}`, '--set=ottla.flush.policy=os']
  if (options.secured) words.push(...SECURITY)
  const child = spawn(process.execPath, [...flags, main, ...words, ...storage], {
    env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  for await (const line of createInterface(child.stdout)) {
    const ready = JSON.parse(line)
    if (ready.msg !== 'ready') continue
    child.stdout.resume()
    if (options.secured) await allowAnn(main, ready.addresses[0])
    const port = Number(ready.addresses[0].split(':')[1])
    return { ready, port, pid: child.pid!, stop: () => stopped(child) }
  }
  throw new Error(`${main} did not start`)
}
type Node = Awaited<ReturnType<typeof startNode>>

type Request = readonly [method: string, url: string, body: unknown, headers?: object]

async function send(...[method, url, body, headers]: Request) {
  const all = { ...HEADERS, ...headers }
  const response = await fetch(url, { method, headers: all, body: JSON.stringify(body) })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${url}: ${text}`)
  return JSON.parse(text || '{}')
}

/** Resolves to the requests per second. */
async function saturate([method, url, body, headers]: Request, seconds: number): Promise<number> {
  const script = join(folder, 'request.lua')
  const lines = Object.entries({ ...HEADERS, ...headers }).map(
    ([name, value]) => `wrk.headers["${name}"] = "${value}"`,
  )
  lines.push(`wrk.method = "${method}"`, `wrk.body = [==[${JSON.stringify(body)}]==]`)
  writeFileSync(script, lines.join('\n'))
  const words = ['-t1', '-c64', `-d${seconds}s`, '--timeout=10s', '-s', script, url]
  const { stdout } = await promisify(execFile)('wrk', words)
  if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`requests have failed: ${stdout}`)
  return Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1])
}

const order = (id: number) => ({ id: `order-${id}`, item: 'green tea, 250 g', price: 12.5 })
const orders = (count: number) => Array.from({ length: count }, (_, id) => order(id))
const base64 = (value: object) => btoa(JSON.stringify(value))
const overHttp = ({ ready }: Node, body: unknown): Request => [
  'POST',
  `${ready.http}/v1/topics/bench/records`,
  body,
]
const overKinesis = ({ ready }: Node, operation: string, body: object): Request => [
  'POST',
  `${ready.kinesis}/`,
  { StreamName: 'bench', ...body },
  { 'content-type': 'application/x-amz-json-1.1', 'x-amz-target': `Kinesis_20131202.${operation}` },
]
const kinesisRecord = (value: { id: string }) => ({ PartitionKey: value.id, Data: base64(value) })
const pubsubTopic = ({ ready }: Node) => `${ready.pubsub}/v1/projects/p/topics/orders`
const overPubSub = (node: Node, count: number): Request => [
  'POST',
  `${pubsubTopic(node)}:publish`,
  { messages: orders(count).map((each) => ({ data: base64(each) })) },
]
async function overMqtt({ ready }: Node, window: number, seconds: number): Promise<number> {
  const load = { clients: 100, window, hasSubscriber: true, payloadBytes: 100, warmSeconds: 0.2 }
  const server = { port: Number(new URL(ready.mqtt).port), pid: 0 }
  return (await publishTo(server, { ...load, seconds })).requestsPerSecond
}

const RATES: Record<string, (node: Node, seconds: number) => Promise<number>> = {
  'http-1': (node, seconds) => saturate(overHttp(node, order(1)), seconds),
  'http-100': (node, seconds) => saturate(overHttp(node, orders(100)), seconds),
  'kinesis-1': (node, seconds) =>
    saturate(overKinesis(node, 'PutRecord', kinesisRecord(order(1))), seconds),
  'kinesis-100': (node, seconds) =>
    saturate(overKinesis(node, 'PutRecords', { Records: orders(100).map(kinesisRecord) }), seconds),
  'pubsub-1': (node, seconds) => saturate(overPubSub(node, 1), seconds),
  'pubsub-100': (node, seconds) => saturate(overPubSub(node, 100), seconds),
  'mqtt-1': (node, seconds) => overMqtt(node, 1, seconds),
  'mqtt-16': (node, seconds) => overMqtt(node, 16, seconds),
}

/** Resolves to the figures of both sides in each round. They take turns in going first. */
async function inTurns<Side, Figure>(sides: Side[], measure: (side: Side) => Promise<Figure>) {
  const rounds: Figure[][] = []
  for (let round = 0; round < Number(options.rounds); round++) {
    const pair: Figure[] = []
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) pair[side] = await measure(sides[side]!)
    rounds.push(pair)
  }
  return rounds as [Figure, Figure][]
}

function medians(rounds: readonly (readonly [number, number])[]) {
  const [own, others] = [0, 1].map((side) => Math.round(median(rounds.map((pair) => pair[side]!))))
  return { own, other: others, ratio: median(rounds.map(([one, two]) => one / two)) }
}

async function withNodes(mains: string[], services: string, use: (nodes: Node[]) => Promise<void>) {
  const running: Node[] = []
  try {
    for (const main of mains) running.push(await startNode(main, services))
    await use(running)
  } finally {
    for (const node of running) await node.stop()
  }
}

async function compareRates(name: string): Promise<void> {
  await withNodes(MAINS, name.split('-')[0]!, async (both) => {
    for (const node of both) {
      if (name.startsWith('pubsub')) await send('PUT', pubsubTopic(node), {})
      await RATES[name]!(node, WARM_SECONDS)
    }
    const rounds = await inTurns(both, async (node) => {
      const beforeMs = processorMs(node.pid)
      const perSecond = await RATES[name]!(node, SECONDS)
      return { perSecond, cpu: (processorMs(node.pid) - beforeMs) / perSecond }
    })
    const rates = medians(rounds.map(([one, two]) => [one.perSecond, two.perSecond]))
    const cpuRatio = median(rounds.map(([one, two]) => one.cpu / two.cpu))
    printLine({ name: `${name}, per second`, ...rates, cpuRatio })
  })
}

async function compareLatencies(main: string): Promise<void> {
  await withNodes([main, main], 'http', async (both) => {
    const { port, pid } = both[0]!
    const target = { host: '127.0.0.1', port, pid, topic: 'bench', partitions: 4 }
    const shape = { records: 1, recordBytes: 100, acks: 1, connections: 4, rate: 1_000 }
    for (const node of both) await saturate(overHttp(node, orders(100)), WARM_SECONDS)
    const rounds = await inTurns(both, async (busy) => {
      const [{ p99Us }] = await Promise.all([
        generate({ ...target, ...shape, kind: 'open', seconds: SECONDS }, 1),
        // It outlasts the start of the generator, its warming and its load.
        saturate(overHttp(busy, orders(100)), SECONDS + 4),
      ])
      return p99Us!
    })
    printLine({ name: 'p99 in µs, own gateway saturated or the other', main, ...medians(rounds) })
  })
}

const SCHEMAS = {
  AVRO: '{"type":"record","name":"A","fields":[{"name":"n","type":"int"}]}',
  JSON: '{"type":"object","properties":{"n":{"type":"integer"}}}',
  PROTOBUF: 'syntax = "proto3"; message A { int32 n = 1; }',
}

async function memoryWithSchemas(main: string): Promise<number> {
  const node = await startNode(main, 'registry,console,http,sql,connect,kinesis,pubsub,mqtt')
  const { schemaRegistry, http, console: page, pubsub } = node.ready
  try {
    for (const [schemaType, schema] of Object.entries(SCHEMAS)) {
      const [topic, format] = [schemaType, schemaType.toLowerCase().replace('json', 'jsonschema')]
      const versions = `${schemaRegistry}/subjects/${topic}-value/versions`
      const { id } = await send('POST', versions, { schemaType, schema })
      await send('POST', `${http}/v1/topics/${topic}/records?schema=${topic}-value`, { n: 1 })
      const records = { value_schema_id: id, records: [{ value: { n: 1 } }] }
      const type = { 'content-type': `application/vnd.kafka.${format}.v2+json` }
      await send('POST', `${http}/topics/${topic}`, records, type)
      await send('GET', `${page}/api/topics/${topic}/records`, undefined)
    }
    const schema = { type: 'AVRO', definition: SCHEMAS.AVRO }
    await send('POST', `${pubsub}/v1/projects/p/schemas?schemaId=orders`, schema)
    await pause(1_000)
    return residentMegabytes(node.pid)
  } finally {
    await node.stop()
  }
}

const isWanted = (...names: string[]) =>
  (parts.length === 0 || names.some((name) => parts.includes(name))) &&
  (!options.secured || names.some((name) => /^(http|pubsub)-/.test(name)))
try {
  if (isWanted('p99')) for (const main of MAINS) await compareLatencies(main)
  for (const name of Object.keys(RATES)) if (isWanted('rates', name)) await compareRates(name)
  if (isWanted('memory')) {
    printLine({ name: 'memory in MB', ...medians(await inTurns(MAINS, memoryWithSchemas)) })
  }
} finally {
  rmSync(folder, { recursive: true })
}
