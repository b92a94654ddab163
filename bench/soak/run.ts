// The soak: npm run bench:soak -- [--minutes 30] [--kill-seconds 60] [--snapshots]. It needs Linux
// and DuckDB.
//
// Three node processes have every service in light use. Nodes 2 and 3 get SIGKILL in turn and start
// again 5 s later; a kill waits until the cluster has recovered from the last. Node 1 is never
// killed, since a killed process forgets its leaks. So once it is the active controller, it remains
// that. Most clients of services change their node about every 50 s and after each error, and spend
// half of their time on node 1. The run goes on after a fault, and fails unless all of this holds:
//
// - Each reader has received every acknowledged record of its topic, and none that was aborted or
//   never sent. Where exactly once is promised, none is stored twice. When the writers have
//   stopped, topics, keys and subjects are read again from their start.
// - No workload is without progress for 2 minutes, nor are retention, compaction and tiering. In
//   that time after a kill, all replicas are in sync and all preferred leaders are back.
// - No node ends by itself, and node 1 keeps the process of its services.
// - Usage and latency are flat. The first third of the run is the warm-up, and the sixth after it
//   is compared with the last: by default minutes 10 to 15 with 25 to 30. The time from a kill
//   until the recovery is left out; it shows in the longest gap of each workload.
//   - Usage is the lower quartile of a sample every 2 s. A process of node 1 may grow by 20 % and
//     10 MB of anonymous resident memory, 15 open files and 2 threads. A whole node, whose workers
//     come and go, may grow by half in each.
//   - Garbage gathers for minutes and would hide a leak. So the broker and the services of node 1
//     are made to collect it after each kill. The heap that remains may grow by 10 % and 2 MB.
//   - The p99 of writes is the median over the fifths of a period. It may grow by half and 10 ms.
//
// Some growth is no leak: V8 goes on compiling functions, the registry gets a new subject every 5 s,
// caches, the times of appends and the state of producers fill up to their limits, a heap gets more
// room with a bucket (heap-room.ts), and malloc keeps holes until they are returned (freed-memory.ts).
// With --snapshots, node 1 writes heap snapshots at every tenth kill, for heap-growth.ts. Each stops
// the node for seconds, so that its roles may move, and adds to its resident memory.
//
// A run of a few minutes ends within the warm-up, so its memory is seldom flat. The folder that is
// printed keeps samples.jsonl, memory.jsonl and all logs, and after a failure the data of the nodes.
import '../../test/instance-list.ts'
import '../../test/cloud-sdks.ts'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { inspect, parseArgs } from 'node:util'
import { startCluster } from '../../compat-tests/servers/cluster.ts'
import { freePort } from '../../compat-tests/servers/readiness.ts'
import { SERVICES } from '../../src/launch/table.ts'
import { connectionString } from '../../src/launch/variables.ts'
import { clusterClient } from '../../test/cluster-client.ts'
import { descendantsOf } from '../../test/process-tree.ts'
import { startReceiver } from '../../test/receiver.ts'
import { TOPIC } from '../../test/slow/protocols/clients.ts'
import { pause, processorMs } from '../measuring.ts'
import { Driver, type Node, type Surroundings, type Workload } from './driver.ts'
import { createTopics, KAFKA_WORKLOADS } from './kafka-workloads.ts'
import { describeMachine, type MachineSample, sampleMachine } from './machine.ts'
import {
  type ProcessorSample,
  processorShares,
  sampleProcessors,
  scriptOf,
} from './processor-shares.ts'
import { createResources, serviceWorkloads } from './service-workloads.ts'
import {
  LASTING_PROCESSES,
  p99Of,
  type Sample,
  type Sent,
  trendsOf,
  type Usage,
} from './verdict.ts'

const PATIENCE_MS = 120_000
const DOWN_MS = 5_000
const SAMPLE_MS = 2_000

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '30' },
    'kill-seconds': { type: 'string', default: '60' },
    snapshots: { type: 'boolean', default: false },
  },
})
const [runSeconds, killSeconds] = [Number(values.minutes) * 60, Number(values['kill-seconds'])]
if (!(killSeconds > 0 && killSeconds < runSeconds)) {
  throw new RangeError('--kill-seconds must be above 0, and shorter than --minutes')
}

const folder = fs.mkdtempSync(join(tmpdir(), 'ottla-soak-'))
const [bucket, lake] = [join(folder, 'bucket'), join(folder, 'lake')]
const faults = new Set<string>()
const round = (figure: number) => Math.round(figure * 10) / 10

function log(text: string): void {
  fs.appendFileSync(join(folder, 'soak.log'), `${new Date().toISOString()} ${text}\n`)
}

function say(text: string): void {
  log(text)
  console.log(text)
}

function fail(fault: string): void {
  if (!faults.has(fault)) say(`FAULT: ${fault}`)
  faults.add(fault)
}

/** Resolves to false if the condition does not come true in time. */
async function eventually(condition: () => Promise<boolean>): Promise<boolean> {
  for (const endMs = performance.now() + PATIENCE_MS; performance.now() < endMs; await pause(500)) {
    if (await condition().catch(() => false)) return true
  }
  return false
}

say(`logs and samples: ${folder}`)
fs.writeFileSync(join(folder, 'collect'), '')
process.env['SOAK_FOLDER'] = folder
process.env['NODE_OPTIONS'] = `--require "${join(import.meta.dirname, 'heap.cjs')}"`
const listeners = [...SERVICES, { option: 'metrics', portKey: 'ottla.metrics.port' }]
const ports = await Promise.all([1, 2, 3].map(() => Promise.all(listeners.map(freePort))))
const cluster = await startCluster(
  {
    'ottla.mqtt.topic': TOPIC,
    'ottla.remote.storage.url': `file:${bucket}`,
    'remote.log.manager.task.interval.ms': '5000',
    'log.retention.check.interval.ms': '5000',
    'group.min.session.timeout.ms': '6000',
    'log.initial.task.delay.ms': '0',
    'leader.imbalance.check.interval.seconds': '5',
    'leader.imbalance.per.broker.percentage': '0',
  },
  {
    kind: 'ottla',
    hasDefaultSessions: true,
    settingsOf: (id) =>
      Object.fromEntries(listeners.map(({ portKey }, at) => [portKey, `${ports[id - 1]![at]}`])),
    // The folder of a node is removed on exit, and its log is to remain.
    prepare: (data) =>
      fs.symlinkSync(join(folder, `${basename(dirname(data))}.log`), join(data, '../broker.log')),
  },
)
const nodes = cluster.nodes.map(({ id, process }): Node => {
  const urls = Object.fromEntries(
    listeners.map(({ option }, at) => [`${option}Url`, `http://127.0.0.1:${ports[id - 1]![at]}`]),
  )
  const hubs = new URL(urls['eventHubsUrl']!).host
  return {
    ...urls,
    bootstrapServers: process.address,
    metricsUrl: urls['metricsUrl']!,
    mqttUrl: urls['mqttUrl']!.replace('http', 'mqtt'),
    eventHubsBootstrapServers: hubs,
    eventHubsConnectionString: connectionString(`sb://${hubs}`),
  }
})
const admin = await clusterClient(nodes[0]!.bootstrapServers, { timeoutMs: 30_000 })

async function hasRecovered(): Promise<boolean> {
  for (const { metricsUrl } of nodes) {
    const response = await fetch(`${metricsUrl}/readyz`, { signal: AbortSignal.timeout(5_000) })
    await response.text()
    if (!response.ok) return false
  }
  const { brokers, topics } = await admin.metadata(undefined)
  const partitions = topics.flatMap((topic) => topic.partitions)
  const isSettled = ({ leaderId, isrNodes, replicaNodes }: (typeof partitions)[number]) =>
    isrNodes.length === replicaNodes.length && leaderId === replicaNodes[0]
  return brokers.length === nodes.length && partitions.every(isSettled)
}

if (!(await eventually(hasRecovered))) throw new Error('the cluster has not become ready')
const hook = (await startReceiver()).hook(() => 500)
await createTopics(admin)
await createResources(nodes[0]!, hook, lake)

/** Infinite from a kill until the recovery. */
let calmSinceMs = 0
let kills = 0
let writes = new Map<string, number[]>()
const sent = new Map<string, Sent>()
const around: Surroundings = {
  nodes,
  log,
  sentTo: (topic) => sent.getOrInsertComputed(topic, () => new Map()),
  wrote(name, beganMs) {
    if (beganMs < calmSinceMs) return
    writes.getOrInsertComputed(name, () => []).push(round(performance.now() - beganMs))
  },
}
const workloads = [...KAFKA_WORKLOADS, ...serviceWorkloads(hook, lake)]
const drivers: Driver[] = []
const start = (isDue: (workload: Workload) => unknown) =>
  drivers.push(...workloads.filter(isDue).map((workload) => new Driver(workload, around)))

let beganMs = 0
const seconds = () => (performance.now() - beganMs) / 1000

async function killInTurn(): Promise<void> {
  // Each kill is in the middle of its period, so that all periods are alike.
  for (let due = killSeconds / 2; Math.max(due, seconds()) < runSeconds; due += killSeconds) {
    await pause(Math.max(2 * SAMPLE_MS, (due - seconds()) * 1000))
    const { id, process } = cluster.nodes[1 + (kills++ % 2)]!
    calmSinceMs = Infinity
    log(`killing node ${id}`)
    await process.kill()
    await pause(DOWN_MS)
    // An old figure would look flat.
    for (const pid of firstPids.values()) fs.rmSync(join(folder, `heap-${pid}`), { force: true })
    const snapshot = values.snapshots && kills % 10 === 0 ? `kill-${kills}` : ''
    fs.writeFileSync(join(folder, 'collect.new'), snapshot)
    fs.renameSync(join(folder, 'collect.new'), join(folder, 'collect'))
    await process.start().catch((error) => fail(`node ${id} has not started: ${error}`))
    if (await eventually(hasRecovered)) log('the cluster has recovered')
    else fail(`the cluster has not recovered from kill ${kills}`)
    calmSinceMs = performance.now()
  }
}

/** Empty for a process that has ended. */
function usageOf(pid: number): { pid: number; script: string; usage: Usage }[] {
  try {
    const status = fs.readFileSync(`/proc/${pid}/status`, 'utf8')
    const field = (name: string) => Number.parseInt(status.split(`\n${name}:`)[1]!.trim(), 10)
    const script = scriptOf(pid)
    const files = fs.readdirSync(`/proc/${pid}/fd`).length
    const usage = { megabytes: round(field('RssAnon') / 1024), files, threads: field('Threads') }
    const heap = join(folder, `heap-${pid}`)
    const kept = fs.existsSync(heap) && { heap: round(Number(fs.readFileSync(heap, 'utf8'))) }
    return [{ pid, script, usage: { ...usage, ...kept } }]
  } catch {
    return []
  }
}

const firstPids = new Map<string, number>()

function usageOfNodes(): Record<string, Usage> {
  const all: Record<string, Usage> = {}
  for (const { id, process } of cluster.nodes) {
    const tree = [process.pid, ...descendantsOf(process.pid)].flatMap(usageOf)
    if (tree.length === 0) fail(`node ${id} has ended by itself`)
    const sum = (of: keyof Usage) => round(tree.reduce((sum, { usage }) => sum + usage[of]!, 0))
    all[`node ${id}`] = {
      megabytes: sum('megabytes'),
      files: sum('files'),
      threads: sum('threads'),
    }
    for (const { pid, script, usage } of id === 1 ? tree : []) {
      const name = `node 1 ${script}`
      const isLasting =
        LASTING_PROCESSES.includes(name) && firstPids.getOrInsertComputed(name, () => pid) === pid
      all[isLasting ? name : `${name} ${pid}`] = usage
    }
  }
  for (const name of LASTING_PROCESSES) if (!all[name]) fail(`${name} has ended by itself`)
  return all
}

async function takeSamples(): Promise<(Sample & ProcessorSample)[]> {
  const samples: (Sample & MachineSample & ProcessorSample)[] = []
  let [minute, usedMs, lastMs] = [1, 0, processorMs(process.pid)]
  while (seconds() < runSeconds) {
    await pause(SAMPLE_MS)
    const usage = calmSinceMs === Infinity ? {} : usageOfNodes()
    samples.push({
      seconds: round(seconds()),
      usage,
      writes: Object.fromEntries(writes),
      ...sampleMachine(),
      ...sampleProcessors(cluster.nodes.map(({ process }) => process.pid)),
    })
    fs.appendFileSync(join(folder, 'samples.jsonl'), `${JSON.stringify(samples.at(-1))}\n`)
    writes = new Map()
    // The time of a killed node's children leaves the sum.
    const nowMs = processorMs(process.pid)
    usedMs += Math.max(0, nowMs - lastMs)
    lastMs = nowMs
    for (const { workload, longestGapMs } of drivers) {
      if (longestGapMs > PATIENCE_MS) fail(`${workload.name} has stopped making progress`)
    }
    if (seconds() < minute * 60) continue
    const recent = samples.filter((sample) => sample.seconds > (minute - 1) * 60)
    const used = LASTING_PROCESSES.map((name) => {
      const last = samples.findLast((sample) => sample.usage[name])?.usage[name]
      const memory = `${last?.megabytes} MB, heap ${last?.heap}`
      return `${name} ${memory}, ${last?.files} files, ${last?.threads} threads`
    })
    const acknowledged = drivers.reduce(
      (sum, each) => sum + (each.workload.writes ? each.done : 0),
      0,
    )
    const load = `p99 ${round(p99Of(recent))} ms, ${(usedMs / 60_000).toFixed(2)} cores`
    say(`minute ${minute++}: ${kills} kills, ${acknowledged} writes, ${load}; ${used.join('; ')}`)
    say(`  the machine: ${describeMachine(recent)}`)
    usedMs = 0
  }
  return samples
}

function printTable(rows: readonly (readonly (string | number)[])[]): void {
  const cell = (each: string | number, at: number) =>
    at === 0
      ? `${each}`.padEnd(42)
      : `${typeof each === 'number' ? round(each) : each}`.padStart(12)
  say(`\n${rows.map((row) => row.map(cell).join('')).join('\n')}`)
}

async function soak(): Promise<void> {
  // An MQTT subscriber gets only what is written after it has subscribed.
  start(({ reads, isFinal }) => reads && !isFinal)
  const haveOpened = await eventually(async () => drivers.every((each) => each.hasOpened))
  if (!haveOpened) throw new Error('not all readers have connected')
  start(({ reads }) => !reads)
  beganMs = performance.now()
  const [samples] = await Promise.all([takeSamples(), killInTurn()])
  const gaps = drivers.map(({ longestGapMs }) => longestGapMs / 1000)
  say('waiting for the readers')
  await Promise.all(drivers.filter(({ workload }) => workload.writes).map((each) => each.stop()))
  start(({ isFinal }) => isFinal)
  await eventually(async () => drivers.every((each) => each.done && !each.receipts?.missing.length))
  const rows = drivers.map(({ workload: { name }, done, errors, lastError, receipts }, at) => {
    if (done === 0) fail(`${name} has never made progress; its last error: ${lastError}`)
    for (const fault of receipts?.faults ?? []) fail(`${name}: ${fault}`)
    return [
      name,
      done,
      receipts?.missing.length ?? '',
      errors,
      gaps[at] ?? '',
      p99Of(samples, name) || '',
    ]
  })
  const trends = trendsOf(samples).map(({ what, early, late, limit, isFlat }) => {
    if (!isFlat) fail(`${what} went from ${round(early)} to ${round(late)}`)
    return [what, early, late, limit, isFlat ? 'flat' : 'NOT FLAT']
  })
  printTable([['workload', 'done', 'missing', 'errors', 'max gap, s', 'p99, ms'], ...rows])
  printTable([['% of a core', 'early', 'late'], ...processorShares(samples)])
  printTable([['figure', 'early', 'late', 'limit'], ...trends])
}

// A stock client may throw outside any call when its node dies. The checks show if that matters.
process.on('uncaughtException', (error) => log(`uncaught: ${inspect(error)}`))
await soak().catch((error) => fail(inspect(error)))
say(
  ['', ...faults, `${faults.size > 0 ? 'FAILED' : 'passed'} after ${kills} kills: ${folder}`].join(
    '\n',
  ),
)
try {
  await Promise.all(cluster.nodes.map(({ process }) => process.kill()))
  if (faults.size > 0) fs.renameSync(cluster.folder, join(folder, 'nodes'))
  else for (const each of [cluster.folder, bucket, lake]) fs.rmSync(each, { recursive: true })
} finally {
  process.exit(faults.size > 0 ? 1 : 0)
}
