/**
 * node bench/kinesis.ts [--rounds 3] [--memory] [--alone] [--node-options=FLAGS] [LOAD…]
 * Puts and gets orders of 300 bytes, as JSON over HTTP/1.1, in turns with the Kinesis gateway,
 * kinesalite and kinesis-local. Each has its defaults, so only the gateway writes to a disk and
 * syncs, unless with `--memory`. Prints the medians of the records per second of the server's
 * processor time, and of the ratios of each round. The loads are put-1, put-500, get-10 and
 * get-1000. `--alone` leaves out the others, for a profile. Linux only.
 */
import { rmSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { kinesisEmulators } from '../compat-tests/kinesis/toolchain.ts'
import { until } from '../compat-tests/servers/until.ts'
import { KINESIS_HEADERS } from './kinesis-headers.ts'
import { median, pause, printLine, processorMs, temporaryFolder } from './measuring.ts'
import { type NodeServer as Server, startNodeServer as start } from './node-server.ts'

const MAIN = fileURLToPath(new URL('../dist/main.js', import.meta.url))
const ON_LOOPBACK = fileURLToPath(new URL('baselines/on-loopback.cjs', import.meta.url))
/** Of the server's processor time, so that a busy machine does not cut its warming short. */
const SECONDS = Number(process.env['OTTLA_BENCH_SECONDS'] ?? 1.5)
const WARM_SECONDS = Number(process.env['OTTLA_BENCH_WARM_SECONDS'] ?? 4)
const SHARDS = 4
/** In the stream that is read. kinesis-local takes a minute to store twice as many. */
const STORED_RECORDS = 10_000

const LOADS = [
  { name: 'put-1', isPut: true, records: 1, clients: 32 },
  { name: 'put-500', isPut: true, records: 500, clients: 4 },
  { name: 'get-10', isPut: false, records: 10, clients: 16 },
  { name: 'get-1000', isPut: false, records: 1000, clients: 4 },
]
type Load = (typeof LOADS)[number]

const { values: options, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    memory: { type: 'boolean', default: false },
    alone: { type: 'boolean', default: false },
    'node-options': { type: 'string', default: '' },
  },
})

const agent = new Agent({ keepAlive: true })

function call({ name, url }: Server, operation: string, input: object | Buffer) {
  const body = Buffer.isBuffer(input) ? input : JSON.stringify(input)
  const headers = { 'x-amz-target': `Kinesis_20131202.${operation}`, ...KINESIS_HEADERS }
  return new Promise<string>((resolve, reject) => {
    request(url, { method: 'POST', agent, headers }, (response) => {
      const chunks: Buffer[] = []
      response.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject)
      response.on('end', () => {
        const text = Buffer.concat(chunks).toString()
        if (response.statusCode === 200) resolve(text)
        else reject(new Error(`${name} has refused ${operation}: ${text}`))
      })
    })
      .on('error', reject)
      .end(body)
  }).then((text) => JSON.parse(text || '{}'))
}

let streams = 0
async function createStream(server: Server): Promise<string> {
  const StreamName = `bench-${streams++}`
  await call(server, 'CreateStream', { StreamName, ShardCount: SHARDS })
  await until(`${StreamName} is active`, async () => {
    const { StreamDescription } = await call(server, 'DescribeStream', { StreamName })
    if (StreamDescription.StreamStatus === 'ACTIVE') return true
    // The emulators limit the rate of this call.
    await pause(300)
    return false
  })
  return StreamName
}

function order(index: number) {
  const id = `order-${100_000 + index}`
  const value = JSON.stringify({ id, customer: 4711 + index, item: 'green tea' }).padEnd(300)
  return { PartitionKey: id, Data: btoa(value) }
}

/** Returns a function that makes one call, and resolves to the number of its records. */
function putter(server: Server, StreamName: string, records: number, client: number) {
  const Records = Array.from({ length: records }, (_, index) => order(client * records + index))
  const input = records === 1 ? { StreamName, ...Records[0] } : { StreamName, Records }
  const body = Buffer.from(JSON.stringify(input))
  return async (): Promise<number> => {
    const answer = await call(server, records === 1 ? 'PutRecord' : 'PutRecords', body)
    if (answer.FailedRecordCount > 0) throw new Error(`${server.name} has refused records`)
    return records
  }
}

/** Like `putter`. Reads a shard again and again. */
function getter(server: Server, StreamName: string, Limit: number, client: number) {
  const ShardId = `shardId-${String(client % SHARDS).padStart(12, '0')}`
  const from = { StreamName, ShardId, ShardIteratorType: 'TRIM_HORIZON' }
  let ShardIterator: string | undefined
  return async (): Promise<number> => {
    ShardIterator ??= (await call(server, 'GetShardIterator', from)).ShardIterator
    const answer = await call(server, 'GetRecords', { ShardIterator, Limit })
    ShardIterator = answer.Records.length > 0 ? answer.NextShardIterator : undefined
    return answer.Records.length
  }
}

const filledStreams = new Map<Server, string>()
async function filledStream(server: Server): Promise<string> {
  const known = filledStreams.get(server)
  if (known !== undefined) return known
  const name = await createStream(server)
  for (let batch = 0; batch < STORED_RECORDS / 500; batch++)
    await putter(server, name, 500, batch)()
  filledStreams.set(server, name)
  return name
}

async function turn(server: Server, load: Load, seconds: number) {
  const StreamName = await (load.isPut ? createStream : filledStream)(server)
  const clients = Array.from({ length: load.clients }, (_, client) =>
    (load.isPut ? putter : getter)(server, StreamName, load.records, client),
  )
  const [beforeMs, beganMs] = [processorMs(server.pid), performance.now()]
  let [records, usedMs] = [0, 0]
  const looking = setInterval(() => {
    usedMs = processorMs(server.pid) - beforeMs
  }, 100)
  await Promise.all(
    clients.map(async (callOnce) => {
      while (usedMs < seconds * 1000) {
        const count = await callOnce()
        records += count
      }
    }),
  ).finally(() => clearInterval(looking))
  const perCpuSecond = (records * 1000) / (processorMs(server.pid) - beforeMs)
  const perSecond = (records * 1000) / (performance.now() - beganMs)
  if (load.isPut) await call(server, 'DeleteStream', { StreamName })
  await until(`${server.name} is idle`, async () => {
    const untilNowMs = processorMs(server.pid)
    await pause(600)
    return processorMs(server.pid) - untilNowMs <= 20
  })
  return { perCpuSecond, perSecond }
}

async function compare(servers: readonly Server[], load: Load): Promise<void> {
  for (const server of servers) await turn(server, load, WARM_SECONDS)
  const turns = servers.map((): Awaited<ReturnType<typeof turn>>[] => [])
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const place of servers.keys()) {
      const index = (place + round) % servers.length
      turns[index]!.push(await turn(servers[index]!, load, SECONDS))
    }
  }
  for (const [index, { name }] of servers.entries()) {
    const own = turns[index]!
    const ratios = own.map((each, round) => turns[0]![round]!.perCpuSecond / each.perCpuSecond)
    printLine({
      load: load.name,
      server: name,
      recordsPerCpuSecond: Math.round(median(own.map((each) => each.perCpuSecond))),
      recordsPerSecond: Math.round(median(own.map((each) => each.perSecond))),
      ratioOfOttla: index === 0 ? undefined : median(ratios),
    })
  }
}

const folder = temporaryFolder('kinesis')
const servers: Server[] = []
try {
  const flags = options['node-options'].split(' ').filter((word) => word !== '')
  const storage = options.memory ? '--memory' : `--data-dir=${folder}`
  const serve = ['serve', '--host=127.0.0.1', '--port=0', '--with=kinesis', storage]
  servers.push(await start('ottla', [...flags, MAIN, ...serve], /"kinesis":"(.*?)".*"ready"/))
  if (!options.alone) {
    const modules = kinesisEmulators()
    const program = (path: string) => ['--require', ON_LOOPBACK, join(modules, path)]
    servers.push(await start('kinesalite', program('kinesalite/cli.js'), /^port 4567 is (.*)/))
    const quiet = {
      LOG_LEVEL: 'ERROR',
      LOAD_DATA_IF_EXISTS: 'false',
      KINESIS_MOCK_CERT_PATH: join(modules, 'kinesis-local/server.json'),
    }
    const local = program('kinesis-local/main.js')
    servers.push(await start('kinesis-local', local, /^port 4568 is (.*)/, quiet))
  }
  for (const load of LOADS.filter(({ name }) => names.length === 0 || names.includes(name))) {
    await compare(servers, load)
  }
} finally {
  agent.destroy()
  for (const server of servers) await server.stop()
  rmSync(folder, { recursive: true })
}
