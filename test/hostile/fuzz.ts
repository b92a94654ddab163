/**
 * Sends damaged requests of all APIs to the decoders or to a broker, or damaged logins:
 * node test/hostile/fuzz.ts --cases 1000000 --seed 1 [--target broker|decoders|logins] [--port 9092]
 * Without --port it starts its own broker. The same seed generates the same cases.
 */
import net from 'node:net'
import { parseArgs } from 'node:util'
import { ApiKey, ProtocolError, readRequestHeader, serverCodecs } from '#protocol'
import { startTestBroker } from '../start-broker.ts'
import { type LogLine, recordingLogger } from '../unit/recording-logger.ts'
import { batchOf, oneRecord } from './batches.ts'
import { FuzzCases, sentinelFrame } from './fuzz-cases.ts'
import { fuzzLogins, settingsForLogins } from './fuzz-logins.ts'
import { HostileClient } from './hostile-client.ts'

export interface DecoderResult {
  readonly decoded: number
  readonly refused: number
  /** Cases that ended in something other than a message or a `ProtocolError`. */
  readonly failures: readonly string[]
}

/** Decodes each case with the reader for its API and version. */
export function fuzzDecoders(cases: number, seed: number): DecoderResult {
  const source = new FuzzCases(seed)
  const failures: string[] = []
  let decoded = 0
  let refused = 0
  for (let index = 0; index < cases; index++) {
    const { name, version, frame } = source.next()
    const codec = serverCodecs.get(ApiKey[name])!
    try {
      const headerVersion = version >= codec.flexibleSince ? 2 : 1
      const { bodyStart } = readRequestHeader(frame, 4, frame.length, headerVersion)
      codec.readRequest(frame, bodyStart, frame.length, version)
      decoded++
    } catch (error) {
      if (error instanceof ProtocolError) refused++
      else failures.push(`case ${index}, ${name} v${version}, ${frame.toString('hex')}: ${error}`)
    }
  }
  return { decoded, refused, failures }
}

export interface BrokerResult {
  readonly answered: number
  readonly closed: number
  /** Requests that were still waiting when their connection was closed. */
  readonly parked: number
}

const CONNECTIONS = 16
const CASES_AT_ONCE = 2
const PARKED_AFTER_MS = 100

/**
 * Sends the cases over several connections, a few at a time. Each group is followed by a request
 * that must be answered.
 */
export async function fuzzBroker(port: number, cases: number, seed: number): Promise<BrokerResult> {
  const source = new FuzzCases(seed, await createTopics(port))
  const counts = { answered: 0, closed: 0, parked: 0 }
  let left = cases
  const work = async () => {
    let connection: FuzzConnection | undefined
    while (left > 0) {
      const count = Math.min(left, CASES_AT_ONCE)
      left -= count
      const frames = Array.from({ length: count }, () => source.next().frame)
      connection ??= await FuzzConnection.open(port)
      const outcome = await connection.run(frames)
      counts[outcome]++
      if (outcome === 'answered') continue
      connection.destroy()
      connection = undefined
    }
    connection?.destroy()
  }
  await Promise.all(Array.from({ length: CONNECTIONS }, work))
  return counts
}

const WITNESS_TOPIC = 'witness'
/** Some of them are soon deleted by the cases. */
const TARGETS = 20

/**
 * Creates the witness before the fuzzing starts, which may reach the limits of the broker, and
 * topics for the cases. Returns the ids of the latter.
 */
async function createTopics(port: number): Promise<string[]> {
  const client = await HostileClient.connect(port)
  const names = Array.from({ length: TARGETS }, (_, index) => `target-${index}`)
  const shape = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  const { topics } = await client.send('CreateTopics', 7, {
    topics: [WITNESS_TOPIC, ...names].map((name) => ({ name, ...shape })),
    timeoutMs: 10_000,
  })
  client.destroy()
  return topics.filter(({ name }) => name !== WITNESS_TOPIC).map(({ topicId }) => topicId)
}

/** Checks that a normal client can still produce and fetch. */
export async function expectHealthy(port: number): Promise<void> {
  const client = await HostileClient.connect(port)
  const name = WITNESS_TOPIC
  const produced = await client.send('Produce', 9, {
    acks: -1,
    timeoutMs: 10_000,
    topicData: [{ name, partitionData: [{ index: 0, records: batchOf(oneRecord) }] }],
  })
  const { errorCode, baseOffset } = produced.responses[0]!.partitionResponses[0]!
  if (errorCode !== 0) throw new Error(`produce answered ${errorCode} after the fuzz`)
  const partition = { partition: 0, fetchOffset: baseOffset, partitionMaxBytes: 100_000 }
  const fetched = await client.send('Fetch', 11, {
    maxWaitMs: 100,
    minBytes: 1,
    topics: [{ topic: name, partitions: [partition] }],
  })
  const records = Buffer.concat(fetched.responses[0]!.partitions[0]!.records ?? [])
  if (!records.includes('value')) throw new Error('what was produced did not come back')
  client.destroy()
}

class FuzzConnection {
  readonly #socket: net.Socket
  #rest: Buffer = Buffer.alloc(0)
  #closed = false
  #sentinel = 0
  #finish: ((outcome: 'answered' | 'closed' | 'parked') => void) | undefined

  static open(port: number): Promise<FuzzConnection> {
    return new Promise((resolve, reject) => {
      const socket = net.connect({ port, host: '127.0.0.1', noDelay: true })
      socket.once('error', reject)
      socket.once('connect', () => {
        socket.off('error', reject)
        resolve(new FuzzConnection(socket))
      })
    })
  }

  constructor(socket: net.Socket) {
    this.#socket = socket
    // The broker may reset the connection, which is a valid outcome.
    socket.on('error', () => {})
    socket.on('data', (chunk: Buffer) => this.#arrived(chunk))
    socket.on('close', () => {
      this.#closed = true
      this.#finish?.('closed')
    })
  }

  async run(frames: readonly Buffer[]): Promise<'answered' | 'closed' | 'parked'> {
    if (this.#closed) return 'closed'
    this.#sentinel = 0x5eed0000 + ((this.#sentinel + 1) & 0xffff)
    let timer: NodeJS.Timeout | undefined
    const outcome = new Promise<'answered' | 'closed' | 'parked'>((resolve) => {
      this.#finish = resolve
      timer = setTimeout(() => resolve('parked'), PARKED_AFTER_MS)
    })
    this.#socket.write(Buffer.concat([...frames, sentinelFrame(this.#sentinel)]))
    const result = await outcome
    clearTimeout(timer)
    this.#finish = undefined
    return result
  }

  destroy(): void {
    this.#socket.destroy()
  }

  #arrived(chunk: Buffer): void {
    let rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk])
    while (rest.length >= 8 && rest.length >= 4 + rest.readInt32BE(0)) {
      if (rest.readInt32BE(4) === this.#sentinel) this.#finish?.('answered')
      rest = rest.subarray(4 + rest.readInt32BE(0))
    }
    this.#rest = rest
  }
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      cases: { type: 'string', default: '100000' },
      seed: { type: 'string' },
      target: { type: 'string', default: 'broker' },
      port: { type: 'string' },
    },
  })
  const cases = Number(values.cases)
  const seed = Number(values.seed ?? Date.now() % 2 ** 31)
  const startedAt = performance.now()
  console.log(`SEED=${seed}, ${cases} cases for the ${values.target}`)
  if (values.target === 'decoders') {
    const { decoded, refused, failures } = fuzzDecoders(cases, seed)
    console.log({ decoded, refused, failures: failures.length })
    for (const failure of failures.slice(0, 10)) console.log(failure)
    process.exitCode = failures.length === 0 ? 0 : 1
  } else {
    const isAboutLogins = values.target === 'logins'
    const settings = isAboutLogins ? settingsForLogins : {}
    const broker = values.port === undefined ? await startFuzzedBroker(settings) : undefined
    const port = broker?.port ?? Number(values.port)
    const fuzz = isAboutLogins ? fuzzLogins(port, cases, seed) : fuzzBroker(port, cases, seed)
    console.log(await fuzz)
    for (const complaint of broker?.complaints ?? []) console.log(complaint)
    if (!isAboutLogins) await expectHealthy(port)
    await broker?.close()
    process.exitCode = broker?.complaints.length === 0 ? 0 : 1
  }
  const { heapUsed, rss } = process.memoryUsage()
  console.log({
    seconds: Math.round((performance.now() - startedAt) / 1000),
    heapMegabytes: Math.round(heapUsed / 2 ** 20),
    rssMegabytes: Math.round(rss / 2 ** 20),
  })
}

export interface FuzzedBroker {
  readonly port: number
  /** Errors in the broker's log. Nothing a client sends may cause one. */
  readonly complaints: readonly string[]
  close(): Promise<void>
}

export async function startFuzzedBroker(
  settings: Readonly<Record<string, string>> = {},
): Promise<FuzzedBroker> {
  const lines: LogLine[] = []
  const overrides = {
    // Limits the memory used by topics that the fuzzer creates.
    'ottla.partitions.per.broker.max': '300',
    // Without these, requests about ACLs and telemetry would only be refused.
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'ottla.client.telemetry.enable': 'true',
    ...settings,
  }
  const broker = await startTestBroker(overrides, recordingLogger(lines, ['error']))
  return {
    port: broker.port,
    get complaints() {
      return lines.map(({ message, fields }) => `${message}: ${describe(fields)}`)
    },
    close: () => broker.close(),
  }
}

function describe(fields: Record<string, unknown>): string {
  const { err, ...others } = fields
  const stack = err instanceof Error ? err.stack : String(err)
  return `${JSON.stringify(others)} ${stack}`
}

if (process.argv[1]?.endsWith('fuzz.ts')) await main()
