/**
 * npx tsx bench/small-container.ts [--mib 256] [--times 1,10] [--image NAME] [--short] [LOAD…]
 * Runs each load, and then all at once, and prints the peak of resident memory beside the bound.
 * `totalMib` adds what waits in the kernel for the sockets of clients, as a container does.
 * With --image, which must have Node, each node runs in a container with that limit, on the engine
 * that DOCKER_HOST names. Otherwise it is told its bound, and only watched. Needs Linux and openssl.
 * Fails if a node dies, or is watched above its bound.
 */

import { ok } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { printLine, temporaryFolder } from './measuring.ts'
import { eventually, Loads } from './small-container/loads.ts'
import { type NodeOptions, planNodes, type WatchedNode } from './small-container/nodes.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    mib: { type: 'string', default: '256' },
    times: { type: 'string' },
    image: { type: 'string' },
    short: { type: 'boolean', default: false },
  },
})
const { image, short } = values
const mib = Number(values.mib)
const SHORT_LOADS = ['consumers-tls', 'stalled-tls', 'producers', 'groups', 'producer-ids']
const SECONDS = short ? 2 : 5
const [COPIED_MB, KEYS] = [1_000, 5_000_000]

interface Run {
  readonly nodes: readonly WatchedNode[]
  readonly loads: readonly Loads[]
  /** The loads of the first node. */
  readonly first: Loads
  readonly times: number
}

interface Scenario extends NodeOptions {
  /** What the figure counts that `run` resolves to. */
  readonly unit: string
  /** True if the number of clients does not matter. */
  readonly isOnce?: boolean
  run(run: Run): Promise<number>
}

/** Leaves the last node behind by a gigabyte. The result starts it, and waits until it is in sync. */
async function fallBehind({ nodes, first }: Run): Promise<() => Promise<number>> {
  await nodes[2]!.kill()
  const megabytes = await first.produce(4, 0, COPIED_MB)
  return async () => {
    await nodes[2]!.start()
    const isInSync = async () => (await first.partitions()).every((it) => it.isrNodes.length === 3)
    await eventually('the copy', async () => nodes[2]!.hasDied || isInSync())
    return megabytes
  }
}

async function restart({ nodes }: Run): Promise<void> {
  await nodes[0]!.kill()
  await nodes[0]!.start()
}

async function allAtOnce(run: Run): Promise<number> {
  const { first, times } = run
  const epochs = async () => Math.max(...(await first.partitions()).map((it) => it.leaderEpoch))
  const catchUp = await fallBehind(run)
  const before = await epochs()
  const seconds = 4 * SECONDS
  await Promise.all([
    catchUp(),
    first.consume(10 * times, true, seconds),
    first.consume(10 * times, false, seconds),
    first.stall(100 * times, true, seconds),
    first.produce(16 * times, seconds),
    first.leaveProducerIds(500_000, 16),
    first.compact(KEYS),
    ...run.loads.slice(0, 2).map((loads) => loads.leaveGroups(50_000, 16)),
  ])
  const failovers = (await epochs()) - before
  await restart(run)
  return failovers
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  consumers: { unit: 'MB', run: (it) => it.first.consume(10 * it.times, false, SECONDS) },
  'consumers-tls': { unit: 'MB', run: (it) => it.first.consume(10 * it.times, true, SECONDS) },
  stalled: { unit: 'MB', run: (it) => it.first.stall(100 * it.times, false, SECONDS) },
  'stalled-tls': { unit: 'MB', run: (it) => it.first.stall(100 * it.times, true, SECONDS) },
  producers: {
    unit: 'MB',
    hasSlowDisk: true,
    run: (it) => it.first.produce(16 * it.times, SECONDS),
  },
  groups: { unit: 'groups', run: (it) => it.first.leaveGroups(50_000, 16 * it.times) },
  'producer-ids': { unit: 'ids', run: (it) => it.first.leaveProducerIds(800_000, 16 * it.times) },
  partitions: {
    unit: 'partitions',
    isOnce: true,
    run: async ({ first }) => 48 + 50 * (await first.leaveTopics(300, 50, false)),
  },
  tests: {
    unit: 'tests',
    isInMemory: true,
    isOnce: true,
    run: (it) => it.first.leaveTopics(5_100, 3, true),
  },
  store: {
    unit: 'MB',
    isInMemory: true,
    async run({ first, times }) {
      const megabytes = await first.produce(16 * times, SECONDS)
      await first.consume(10 * times, false, SECONDS)
      return megabytes
    },
  },
  follower: { unit: 'MB', count: 3, isOnce: true, run: async (run) => (await fallBehind(run))() },
  compaction: { unit: 'keys', isOnce: true, run: ({ first }) => first.compact(KEYS) },
  kill: {
    unit: 'groups',
    isOnce: true,
    async run(run) {
      const groups = await run.first.leaveGroups(50_000, 16)
      await Promise.all([run.first.leaveProducerIds(200_000, 16), run.first.produce(16, SECONDS)])
      await restart(run)
      await run.first.leaveGroups(100, 1)
      return groups
    },
  },
  all: { unit: 'failovers', count: 3, run: allAtOnce },
}

async function measure(load: string, scenario: Scenario, times: number, folder: string) {
  const nodes = await planNodes({ mib, image, folder }, scenario)
  const loads = nodes.map((node) => new Loads(node, nodes.length, folder))
  let figure = 'none'
  try {
    await Promise.all(nodes.map((node) => node.start()))
    for (const each of loads.slice(0, 2)) await each.prepare(scenario.isInMemory ? 8 : undefined)
    figure = `${await scenario.run({ nodes, loads, first: loads[0]!, times })} ${scenario.unit}`
  } catch (error) {
    console.error(error, ...nodes.map(({ log }) => log.slice(-1_500)))
  } finally {
    await Promise.all(nodes.map((node) => node.kill()))
    rmSync(`${folder}/data`, { recursive: true, force: true })
  }
  const residentMib = Math.max(...nodes.map((node) => node.residentMib))
  const anonymousMib = Math.max(...nodes.map((node) => node.anonymousMib))
  const socketsMib = Math.max(...nodes.map((node) => node.socketsMib))
  const totalMib = Math.max(residentMib, ...nodes.map((node) => node.totalMib))
  const died = nodes.filter(({ hasDied }) => hasDied).length
  const limit = image === undefined ? 'watched' : 'container'
  const peaks = { residentMib, anonymousMib, socketsMib, totalMib }
  printLine({ load, times, limit, boundMib: mib, ...peaks, died, figure })
  // A container does not charge a node for the pages of a program that others have loaded.
  if (died > 0 || figure === 'none' || (image === undefined && totalMib > mib)) process.exitCode = 1
}

ok(image === undefined || process.env['DOCKER_HOST'], '--image needs DOCKER_HOST')
const folder = temporaryFolder('small')
try {
  const subject = ['-subj', '/CN=ottla', '-addext', 'subjectAltName=IP:127.0.0.1']
  const files = ['-keyout', `${folder}/key.pem`, '-out', `${folder}/key.pem`]
  execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...subject, ...files], {
    stdio: 'pipe',
  })
  const names = positionals.length > 0 ? positionals : short ? SHORT_LOADS : Object.keys(SCENARIOS)
  const factors = (values.times ?? (short ? '1' : '1,10')).split(',').map(Number)
  for (const name of names) {
    const scenario = SCENARIOS[name]
    ok(scenario, `the loads are ${Object.keys(SCENARIOS).join(', ')}`)
    for (const times of scenario.isOnce ? [1] : factors)
      await measure(name, scenario, times, folder)
  }
} finally {
  rmSync(folder, { recursive: true, force: true })
}
