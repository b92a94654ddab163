/**
 * node bench/failover.ts [--rounds 5] [--set KEY=VALUE]… Measures, on three nodes, the time from
 * SIGSTOP of a leader until another node acknowledges a record of its partition with acks=all: for
 * a plain broker, and for the active controller. It first measures what the idle nodes cost.
 *
 * With --busy MINUTES no node is suspended. Each gets up to 50 records a second beside four busy
 * loops, or as many as --loops says. The program exits with 1 if there is an election, a fencing or
 * a leader change.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Worker } from 'node:worker_threads'
import { ErrorCode } from '#protocol'
import { partitionOf, produce, ThreeProcesses } from '../test/cluster/processes.ts'
import { median, pause, printLine, processorMs } from './measuring.ts'

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    busy: { type: 'string' },
    loops: { type: 'string', default: '4' },
    set: { type: 'string', multiple: true, default: [] },
  },
})
const count = Number(options.busy ?? options.rounds)
if (!Number.isInteger(count) || count < 1) throw new Error('--rounds and --busy take a count')
const IDLE_MS = 10_000
/** A node that returns within 9 s counts as slow, and the timeouts grow. */
const HANG_MS = 10_000
const three = await ThreeProcesses.start(
  Object.fromEntries(options.set.map((setting) => setting.split('='))),
)

async function changesSince(start = { elections: 0, fencings: 0, leaderChanges: 0 }) {
  const elections = (await three.quorum()).leaderEpoch - start.elections
  const changes = { elections, fencings: -start.fencings, leaderChanges: -start.leaderChanges }
  for (const node of three.nodes) {
    const log = readFileSync(join(three.cluster.folder, `node-${node.id}`, 'broker.log'), 'utf8')
    changes.fencings += log.split('broker fenced').length - 1
    changes.leaderChanges += (await partitionOf(node))?.leaderEpoch ?? Number.NaN
  }
  return changes
}

async function idle(): Promise<void> {
  const usedMs = () => three.nodes.reduce((sum, { process }) => sum + processorMs(process.pid), 0)
  await pause(IDLE_MS)
  const beforeMs = usedMs()
  await pause(IDLE_MS)
  printLine({ name: 'idle', percentOfCorePerNode: (100 * (usedMs() - beforeMs)) / IDLE_MS / 3 })
}

async function failOver(rounds: number): Promise<void> {
  const start = await changesSince()
  for (const name of ['broker', 'controller']) {
    const times: number[] = []
    for (let round = 1; round <= rounds; round++) {
      // The signal comes at any point between two heartbeats.
      await pause(1_000 + 1_000 * Math.random())
      const { leaderId } = await three.quorum()
      const victim = three.nodes.find(({ id }) => (id === leaderId) === (name === 'controller'))!
      const startMs = performance.now()
      victim.process.pause()
      await three.replaced(victim, 'record')
      times.push(Math.round(performance.now() - startMs))
      printLine({ name, round, ms: times.at(-1) })
      await pause(HANG_MS - (performance.now() - startMs))
      victim.process.resume()
      await three.whole()
    }
    printLine({ name, medianMs: median(times), slowestMs: Math.max(...times) })
  }
  printLine({ name: 'all rounds', ...(await changesSince(start)) })
}

async function besideBusyLoops(minutes: number): Promise<void> {
  const start = await changesSince()
  for (let loop = 0; loop < Number(options.loops); loop++)
    new Worker('for (;;);', { eval: true }).unref()
  const records = { acknowledged: 0, refused: 0 }
  for (let minute = 1; minute <= minutes; minute++) {
    for (const endMs = performance.now() + 60_000; performance.now() < endMs; await pause(20)) {
      const errors = await Promise.all(three.nodes.map((node) => produce(node, node.topic, 'load')))
      for (const error of errors) records[error === ErrorCode.NONE ? 'acknowledged' : 'refused']++
    }
    const changes = await changesSince(start)
    printLine({ name: 'busy', minute, ...records, ...changes })
    if (Object.values(changes).some((changed) => changed !== 0)) process.exitCode = 1
  }
}

try {
  if (options.busy === undefined) {
    await idle()
    await failOver(count)
  } else await besideBusyLoops(count)
} finally {
  await three.dispose()
}
