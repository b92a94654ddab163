/**
 * node bench/http-publish.ts [--rounds 3] [--connections 64] [--node-options=FLAGS] [LOAD…]
 * Posts JSON orders with wrk, in turns to the HTTP gateway (flush policy os) and to a bare server
 * of node:http that stores nothing. Prints the medians of the rates, of the processor time, and of
 * the ratios of each round. The loads are single, login, batch and keyed. Linux only; needs wrk.
 */
import { execFile, spawn } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import { median, printLine, processorMs, temporaryFolder } from './measuring.ts'
import { startBaseline, stopped } from './processes.ts'

const MAIN = fileURLToPath(new URL('../dist/main.js', import.meta.url))
const SECONDS = Number(process.env['OTTLA_BENCH_SECONDS'] ?? 2)
const WARM_SECONDS = Number(process.env['OTTLA_BENCH_WARM_SECONDS'] ?? 3)

interface Load {
  readonly name: string
  readonly records: number
  readonly query?: string
  /** Whether the listener has SASL. */
  readonly hasLogin?: boolean
}

const LOADS: readonly Load[] = [
  { name: 'single', records: 1 },
  { name: 'login', records: 1, hasLogin: true },
  { name: 'batch', records: 100 },
  { name: 'keyed', records: 100, query: '?key-field=id' },
]

const { values: options, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    connections: { type: 'string', default: '64' },
    'node-options': { type: 'string', default: '' },
  },
})

interface Target {
  readonly url: string
  readonly pid: number
}

async function startGateway(folder: string, { name, hasLogin }: Load) {
  const sasl = [
    'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms=SCRAM-SHA-256',
    'ottla.sasl.users=bench:secret',
  ]
  const settings = ['ottla.flush.policy=os', 'num.partitions=6', ...(hasLogin ? sasl : [])]
  const child = spawn(
    process.execPath,
    [
      ...options['node-options'].split(' ').filter((word) => word !== ''),
      ...[MAIN, 'serve', '--host=127.0.0.1', '--port=0', '--with=http'],
      `--data-dir=${join(folder, name)}`,
      ...settings.map((setting) => `--set=${setting}`),
    ],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  )
  for await (const line of createInterface(child.stdout)) {
    const { msg, http } = JSON.parse(line)
    if (msg !== 'ready') continue
    child.stdout.resume()
    if (new URL(http).hostname !== '127.0.0.1') {
      await stopped(child)
      throw new Error(`${http} is not on loopback`)
    }
    return { url: String(http), pid: child.pid!, stop: () => stopped(child) }
  }
  throw new Error('the broker did not start')
}

function scriptOf({ records, hasLogin }: Load): string {
  const orders = Array.from({ length: records }, (_, index) => ({
    id: `order-${100_000 + index}`,
    customer: 4711 + index,
    item: 'green tea, 250 g',
    price: 12.5,
    isPaid: true,
  }))
  const login = `wrk.headers["Authorization"] = "Basic ${btoa('bench:secret')}"`
  return `wrk.method = "POST"
wrk.headers["Content-Type"] = "application/json"
wrk.body = [==[${JSON.stringify(records === 1 ? orders[0] : orders)}]==]
${hasLogin ? login : ''}
`
}

async function measure({ url, pid }: Target, load: Load, script: string, seconds: number) {
  const address = `${url}/v1/topics/bench/records${load.query ?? ''}`
  const words = ['-t1', `-c${options.connections}`, `-d${seconds}s`, '--timeout=10s', '-s', script]
  const beforeMs = processorMs(pid)
  const { stdout } = await promisify(execFile)('wrk', [...words, address])
  if (/Non-2xx|Socket errors/.test(stdout)) throw new Error(`requests have failed: ${stdout}`)
  const requests = Number(/(\d+) requests in/.exec(stdout)?.[1])
  return {
    perSecond: Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1]),
    usPerRequest: ((processorMs(pid) - beforeMs) * 1000) / requests,
  }
}

async function compare(load: Load, gateway: Target, sink: Target, script: string): Promise<void> {
  writeFileSync(script, scriptOf(load))
  for (const target of [sink, gateway]) await measure(target, load, script, WARM_SECONDS)
  const rounds = []
  for (let round = 0; round < Number(options.rounds); round++) {
    const turn = (target: Target) => measure(target, load, script, SECONDS)
    rounds.push(
      round % 2 === 0
        ? { bare: await turn(sink), own: await turn(gateway) }
        : { own: await turn(gateway), bare: await turn(sink) },
    )
  }
  const brokerUsPerRequest = median(rounds.map(({ own }) => own.usPerRequest))
  printLine({
    load: load.name,
    requestsPerSecond: median(rounds.map(({ own }) => own.perSecond)),
    sinkRequestsPerSecond: median(rounds.map(({ bare }) => bare.perSecond)),
    ratio: median(rounds.map(({ own, bare }) => own.perSecond / bare.perSecond)),
    brokerUsPerRequest,
    sinkUsPerRequest: median(rounds.map(({ bare }) => bare.usPerRequest)),
    recordsPerBrokerSecond: Math.round((load.records * 1e6) / brokerUsPerRequest),
  })
}

const folder = temporaryFolder('http-publish')
const sink = await startBaseline('http-sink')
try {
  for (const load of LOADS.filter(({ name }) => names.length === 0 || names.includes(name))) {
    const gateway = await startGateway(folder, load)
    const bare = { url: `http://${sink.host}:${sink.port}`, pid: sink.pid }
    await compare(load, gateway, bare, join(folder, 'post.lua')).finally(gateway.stop)
  }
} finally {
  await sink.stop()
  rmSync(folder, { recursive: true })
}
