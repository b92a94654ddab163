/**
 * node bench/crowd-failover.ts [--partitions 10000] [--clients 2000] [--victim controller|broker]
 *                                 [--contender 'sync KEY=VALUE…'] [--logs DIR]
 *
 * Kills one of three nodes, which have an authorizer and whose metrics are read every 15 s, beside
 * the stock clients of clients/fleet. When all clients work again, the node returns. The program
 * exits with 1 if another node is fenced, or if a client gets a fatal error or does not recover.
 * contenders.ts says what may follow `sync`. --logs keeps the logs of the nodes.
 */
import { spawn } from 'node:child_process'
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { goProgram } from '../compat-tests/runner/toolchains.ts'
import { until } from '../compat-tests/servers/until.ts'
import { parseContender, startContender } from './contenders.ts'
import {
  AUTHORIZER,
  areServed,
  createHiddenTopic,
  createTopics,
  LIMIT_MS,
  patientClient,
  topicNames,
} from './crowd.ts'
import { pause, printLine, processorMs, residentMegabytes } from './measuring.ts'

const TOPIC_PARTITIONS = 20
const SCRAPE_MS = 15_000

interface Report {
  /** The producers and groups that have not been served since the last reset. */
  readonly waiting: number
  readonly passing: Readonly<Record<string, number>>
  readonly fatal: Readonly<Record<string, number>>
}

const { values: options } = parseArgs({
  options: {
    partitions: { type: 'string', default: '10000' },
    clients: { type: 'string', default: '2000' },
    victim: { type: 'string', default: 'controller' },
    contender: { type: 'string', default: 'sync' },
    logs: { type: 'string' },
  },
})
const [partitions, clients] = [Number(options.partitions), Number(options.clients)]
if (!(partitions >= 1)) throw new Error('--partitions must be 1 or more')
if (!Number.isInteger(clients) || clients < 16) throw new Error('--clients must be 16 or more')
if (!/^(controller|broker)$/.test(options.victim)) throw new Error('--victim: controller or broker')
const contender = parseContender(options.contender)
if (contender.command === undefined) throw new Error('--contender must begin with sync or os')

const program = goProgram('fleet', '../bench/clients/fleet')
const settings = { 'min.insync.replicas': '2', ...AUTHORIZER, ...contender.settings }
const cluster = await startContender({ ...contender, settings }, 3, { hasMetrics: true })
const admin = await patientClient(cluster.address)
const topics = topicNames('team-', Math.ceil(partitions / TOPIC_PARTITIONS))
const running = new Set(cluster.nodes)
const scrapes = { count: 0, failed: 0, longestMs: 0, megabytes: 0 }

/** Returns the ids of the nodes that were fenced, once for each time. */
const fenced = () =>
  cluster.nodes
    .flatMap(({ logFile }) => readFileSync(logFile, 'utf8').split('\n'))
    .filter((line) => line.includes('broker fenced'))
    .map((line) => Number(/brokerId\D+(\d+)/.exec(line)?.[1]))

const quorum = async () => {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const response = await admin.withRetries(() => admin.send('DescribeQuorum', { topics }))
  return response.topics[0]!.partitions[0]!
}

/** Runs a phase, and prints what it took. */
async function phase(name: string, work: () => Promise<unknown>): Promise<void> {
  const usedMs = () => [...running].reduce((sum, { pid }) => sum + processorMs(pid), 0)
  const [startMs, beforeMs] = [performance.now(), usedMs()]
  await work()
  printLine({
    name,
    seconds: (performance.now() - startMs) / 1_000,
    nodeCpuSeconds: (usedMs() - beforeMs) / 1_000,
    nodeMegabytes: Math.max(...[...running].map(({ pid }) => residentMegabytes(pid))),
    quorumEpoch: (await quorum()).leaderEpoch,
    fenced: fenced().join(),
  })
}

async function scrapeForEver(url: string, index: number): Promise<never> {
  for (const node = cluster.nodes[index]!; ; await pause(SCRAPE_MS)) {
    if (!running.has(node)) continue
    const startMs = performance.now()
    try {
      const response = await fetch(url)
      const { byteLength } = await response.arrayBuffer()
      if (!response.ok) throw new Error(response.statusText)
      scrapes.count++
      scrapes.megabytes = Math.max(scrapes.megabytes, byteLength / 1e6)
      scrapes.longestMs = Math.max(scrapes.longestMs, performance.now() - startMs)
    } catch {
      if (running.has(node)) scrapes.failed++
    }
  }
}

function startFleet() {
  // Real clients have machines of their own, so the nodes come first.
  const child = spawn('nice', ['-n', '5', program, cluster.address, `${clients}`, ...topics], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const ask = async (line: string) => {
    child.stdin.write(`${line}\n`)
    const answer = await lines.next()
    if (answer.done) throw new Error('the clients have ended')
    return JSON.parse(answer.value) as Report
  }
  const allServed = async () => {
    await ask('reset')
    await until('all clients are served', async () => (await ask('')).waiting === 0, LIMIT_MS, 250)
  }
  return { ask, allServed }
}

try {
  await phase('topics are created', async () => {
    await until('all nodes serve', async () => (await admin.nodes()).length === running.size)
    await createTopics(admin, topics, TOPIC_PARTITIONS)
    await createHiddenTopic(admin)
  })
  cluster.metricsUrls.forEach(scrapeForEver)
  const fleet = startFleet()
  await phase('all clients work', fleet.allServed)
  const { leaderId } = await quorum()
  const victimId = options.victim === 'controller' ? leaderId : (leaderId % running.size) + 1
  const victim = cluster.nodes[victimId - 1]!
  running.delete(victim)
  await victim.kill()
  await phase(`all clients work without node ${victimId}`, fleet.allServed)
  await phase('it is in sync again', async () => {
    await victim.start()
    running.add(victim)
    const isWhole = async () =>
      (await admin.nodes()).length === running.size && areServed(admin, topics)
    await until('all replicas are in sync', isWhole, LIMIT_MS, 2_000)
  })
  await phase('all clients still work', fleet.allServed)
  const { passing, fatal } = await fleet.ask('')
  printLine({ name: 'scrapes', ...scrapes })
  console.log(JSON.stringify({ name: 'errors', passing, fatal }))
  const isRight = [...new Set(fenced())].join() === `${victimId}` && Object.keys(fatal).length === 0
  process.exitCode = isRight ? 0 : 1
} finally {
  for (const [index, { logFile }] of cluster.nodes.entries()) {
    if (options.logs !== undefined) copyFileSync(logFile, join(options.logs, `${index + 1}.log`))
  }
}
await cluster.stop()
process.exit()
