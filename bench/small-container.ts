/**
 * node bench/small-container.ts [--mib 256] [--times 1,10] [--image NAME | --cgroup FOLDER]
 *   [--against COMMIT] [--short] [LOAD…]
 * Runs each load, and then all at once, and prints the peak of resident memory beside the bound.
 * `totalMib` adds what waits in the kernel for the sockets of clients, as a container does.
 * `pinnedMib` is that without the pages of Node's program, which the kernel can take back.
 * `fullPercent` is the share of its bound that the node had at its first refusal.
 *
 * With --image, which must have Node, each node runs in a container with that limit, on the engine
 * that DOCKER_HOST names. With --cgroup, it runs in a new cgroup below that one. Otherwise it is told
 * its bound, and only watched. Without --image, nodes run on this Node. Needs Linux and openssl.
 *
 * --against first fills that release to 80 % of a cgroup, with 16 MiB for the pages of its program
 * that are in use. This build must then take as much.
 * Fails if a node dies, exceeds its bound, or refuses while it has less than 60 % of it.
 */

import { ok } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { printLine, temporaryFolder } from './measuring.ts'
import { builtRelease } from './releases.ts'
import * as fills from './small-container/fills.ts'
import { eventually, Loads } from './small-container/loads.ts'
import {
  CHECKOUT,
  type NodeOptions,
  type Place,
  planNodes,
  type WatchedNode,
} from './small-container/nodes.ts'

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    mib: { type: 'string', default: '256' },
    times: { type: 'string' },
    image: { type: 'string' },
    cgroup: { type: 'string' },
    against: { type: 'string' },
    short: { type: 'boolean', default: false },
  },
})
const { image, cgroup, against, short } = values
const mib = Number(values.mib)
const SHORT_LOADS = ['consumers-tls', 'stalled-tls', 'producers', 'groups', 'producer-ids']
const [CARRIED_SHARE, LEAST_FULL_PERCENT] = [0.8, 60]
const PROGRAM_IN_USE_MIB = 16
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
  /** True if the load adds one kind until the node refuses it. */
  readonly isFill?: boolean
  run(run: Run): Promise<number>
}

/** Returns a load of at most so many steps, each of which adds `units`. */
function filling(
  unit: string,
  step: fills.Step,
  most: number,
  units = 1,
  connections = 4,
): Scenario {
  const run = async ({ first }: Run) => units * (await fills.fill(first, step, most, connections))
  return { unit, isFill: true, isOnce: true, run }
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
    fills.fill(first, fills.producer, 50_000, 16),
    first.compact(KEYS),
    ...run.loads.slice(0, 2).map((loads) => fills.leaveGroups(loads, 50_000, 16)),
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
  groups: {
    unit: 'groups',
    isFill: true,
    run: (it) => fills.leaveGroups(it.first, 200_000, 16 * it.times),
  },
  'producer-ids': {
    unit: 'ids',
    isFill: true,
    run: async (it) => 10 * (await fills.fill(it.first, fills.producer, 90_000, 16 * it.times)),
  },
  members: filling('members', fills.member, 100_000, 1, 32),
  'transactional-ids': filling('ids', fills.transactionalId, 2_000 * mib, 1, 200),
  connections: filling('connections', fills.connection(false), 10_000),
  'connections-tls': filling('connections', fills.connection(true), 10_000),
  partitions: filling('partitions', fills.topic(50, false), 400, 50),
  tests: { ...filling('tests', fills.topic(3, true), 10_000), isInMemory: true },
  logs: { ...filling('MB', fills.megabyte, 2_000), isInMemory: true },
  mixed: filling('mixtures', fills.mixture, 10_000),
  gzip: { unit: 'batches', run: (it) => it.first.decompress(4 * it.times) },
  sessions: { unit: 'sessions', run: (it) => it.first.openSessions(250 * it.times) },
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
      const groups = await fills.leaveGroups(run.first, 50_000, 16)
      await Promise.all([
        fills.fill(run.first, fills.producer, 20_000, 16),
        run.first.produce(16, SECONDS),
      ])
      await restart(run)
      await fills.leaveGroups(run.first, 100, 1)
      return groups
    },
  },
  all: { unit: 'failovers', count: 3, run: allAtOnce },
}

/** Runs a load, and returns its figure and the peaks of its nodes. */
async function measure(scenario: Scenario, times: number, place: Place) {
  const nodes = await planNodes(place, scenario)
  const loads = nodes.map((node) => new Loads(node, nodes.length, place.folder))
  const [{ cgroup: first }] = nodes as [WatchedNode]
  let count: number | undefined
  try {
    await Promise.all(nodes.map((node) => node.start()))
    for (const each of loads.slice(0, 2)) await each.prepare(scenario.isInMemory ? 8 : undefined)
    count = await scenario.run({ nodes, loads, first: loads[0]!, times })
  } catch (error) {
    console.error(error, ...nodes.map(({ log }) => log.slice(-1_500)))
  } finally {
    await Promise.all(nodes.map((node) => node.kill()))
    for (const node of nodes) node.cgroup?.remove()
    rmSync(`${place.folder}/data`, { recursive: true, force: true })
  }
  const peak = (of: (node: WatchedNode) => number) => Math.max(...nodes.map(of))
  const refusedAtMib = Math.min(...nodes.map((node) => node.refusedAtMib ?? Infinity))
  return {
    limit: image ? 'container' : first ? `cgroup v${first.version}` : 'watched',
    residentMib: peak((node) => node.residentMib),
    anonymousMib: peak((node) => node.anonymousMib),
    socketsMib: peak((node) => node.socketsMib),
    totalMib: peak((node) => Math.max(node.residentMib, node.totalMib)),
    pinnedMib: peak((node) => node.pinnedMib),
    fullPercent: refusedAtMib < Infinity ? Math.round((100 * refusedAtMib) / mib) : undefined,
    died: nodes.filter(({ hasDied }) => hasDied).length,
    count,
  }
}

async function check(load: string, scenario: Scenario, times: number, folder: string) {
  const place = { mib, image, cgroup, folder, checkout: CHECKOUT, stopMib: Infinity }
  const stopMib = CARRIED_SHARE * mib - PROGRAM_IN_USE_MIB
  const release = against && { checkout: builtRelease(against), stopMib }
  const carried = release ? (await measure(scenario, times, { ...place, ...release })).count : 0
  const result = await measure(scenario, times, place)
  const { count, limit, died, fullPercent = 100 } = result
  const compared = release ? { carried } : {}
  const head = { load, times, boundMib: mib }
  printLine({ ...head, ...result, ...compared, unit: scenario.unit })
  // Under a real limit the kernel takes back the pages of the program, but for those in use.
  const isAbove = result.pinnedMib + (limit === 'watched' ? PROGRAM_IN_USE_MIB : 0) > mib
  const hasTakenEnough = count !== undefined && carried !== undefined && count >= carried
  if (died > 0 || isAbove || !hasTakenEnough || fullPercent < LEAST_FULL_PERCENT)
    process.exitCode = 1
}

ok(against === undefined || cgroup !== undefined, '--against needs --cgroup')
ok(image === undefined || process.env['DOCKER_HOST'], '--image needs DOCKER_HOST')
const folder = temporaryFolder('small')
try {
  const subject = ['-subj', '/CN=ottla', '-addext', 'subjectAltName=IP:127.0.0.1']
  const files = ['-keyout', `${folder}/key.pem`, '-out', `${folder}/key.pem`]
  execFileSync('openssl', ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', ...subject, ...files], {
    stdio: 'pipe',
  })
  const all = Object.keys(SCENARIOS).filter((name) => !against || SCENARIOS[name]?.isFill)
  const names = positionals.length > 0 ? positionals : short ? SHORT_LOADS : all
  const factors = (values.times ?? (short || against ? '1' : '1,10')).split(',').map(Number)
  for (const name of names) {
    const scenario = SCENARIOS[name]
    ok(scenario, `the loads are ${Object.keys(SCENARIOS).join(', ')}`)
    for (const times of scenario.isOnce ? [1] : factors) await check(name, scenario, times, folder)
  }
} finally {
  rmSync(folder, { recursive: true, force: true })
}
