import type { Settings } from '../broker.ts'
import { SimCluster } from '../cluster.ts'
import { SimInternet } from '../network.ts'
import type { SimulationResult } from '../simulate.ts'
import { World } from '../world.ts'
import type { Bug } from './bugs.ts'
import { NodeServices } from './node-services.ts'
import { ServiceScene, type Workload } from './scene.ts'
import { kinesis } from './workloads/kinesis.ts'
import { mqtt } from './workloads/mqtt.ts'
import { pubsub } from './workloads/pubsub.ts'
import { registry } from './workloads/registry.ts'
import { webhooks } from './workloads/webhooks.ts'

const WORKLOADS = { registry, webhooks, mqtt, pubsub, kinesis } satisfies Record<string, Workload>
export type ServiceName = keyof typeof WORKLOADS
export const SERVICE_NAMES = Object.keys(WORKLOADS) as ServiceName[]

const DURATION_MS = 12_000
const HELD_UP_MS = 2_000
const LIMIT_MS = 240_000

/** `services` ends only these, while their broker stays. The others are those of any cluster. */
const BLOWS = [
  'services',
  'services',
  'process',
  'power',
  'power',
  'cut off',
  'deaf',
  'mute',
  'suspended',
  'resets',
] as const
/** The blow, and how many nodes it hits. */
export type Fault = readonly [(typeof BLOWS)[number], number]

const SETTINGS: Settings = {
  'ottla.flush.policy': 'sync',
  'num.partitions': '2',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}

export interface ServicesOptions {
  readonly seed: number
  readonly services: readonly ServiceName[]
  readonly durationMs?: number
  readonly bug?: Bug
}

export interface ServicesResult extends Omit<SimulationResult, 'history'> {
  readonly history: { toJsonLines(): string }
}

/** Runs services and their clients on three nodes that crash, hang or lose contact. */
export async function simulateServices(options: ServicesOptions): Promise<ServicesResult> {
  const { seed, services, durationMs = DURATION_MS, bug } = options
  const world = new World(seed)
  const internet = new SimInternet(world)
  const workloads = services.map((name) => WORKLOADS[name])
  const settingsOf = (nodeId: number): Settings => ({
    ...SETTINGS,
    ...Object.fromEntries(workloads.map(({ portKey, port }) => [portKey, String(port + nodeId)])),
    ...bug?.settings,
  })
  const cluster = new SimCluster(world, internet, settingsOf)
  const { brokers } = cluster
  const nodes = brokers.map((broker) => new NodeServices(world, internet, broker))
  for (const [id, node] of nodes.entries()) bug?.inject(node, brokers[id]!)
  const scenes = workloads.map(({ port }) => new ServiceScene(world, internet, cluster, port))
  const runs = workloads.map(({ begin }, index) => begin(scenes[index]!))
  internet.onArrival = (from, write, delayMs) => {
    if (delayMs < HELD_UP_MS || !from.endsWith('(services)')) return
    for (const { heldUp } of scenes) heldUp.push(write.toString('latin1'))
  }
  const faults: string[] = []
  const random = world.random.fork()

  const strike = async ([blow, count]: Fault) => {
    const first = random.below(brokers.length)
    const ids = Array.from({ length: count }, (_, index) => (first + index) % brokers.length)
    const victims = ids.map((id) => brokers[id]!)
    const forMs = random.between(10, random.pick([500, 500, 5_000, 12_000]))
    faults.push(`${world.nowMs.toFixed(1)} ms: ${blow}, nodes ${ids.join(' ')}, for ${forMs} ms`)
    if (blow === 'process' || blow === 'power') await cluster.crash(victims, blow, forMs)
    else if (blow === 'suspended') await cluster.suspend(victims, forMs, random.oneIn(2))
    else if (blow === 'services') {
      for (const id of ids) nodes[id]!.crash()
      await world.sleep(forMs)
      for (const id of ids) nodes[id]!.start()
    } else if (blow === 'resets') {
      internet.traits = { maxDelayMs: random.between(1, 50), resetOneIn: 30 }
      await world.sleep(Math.min(forMs, 3_000))
      internet.traits = { maxDelayMs: 2, resetOneIn: 0 }
    } else await cluster.separate(victims, blow, forMs)
  }

  const strikeAgainAndAgain = async () => {
    for (const untilMs = world.nowMs + durationMs; ;) {
      await world.sleep(random.between(200, 2_000))
      if (world.nowMs >= untilMs) return
      await strike(bug?.fault ?? [random.pick(BLOWS), random.pick([1, 1, 1, 2, 3])])
    }
  }

  const live = async () => {
    const whole = (why: string) => world.runUntil(() => cluster.isWhole, LIMIT_MS, why)
    for (const broker of brokers) broker.start()
    await whole('the first start')
    await world.finish(Promise.all(runs.map((run) => run.prepare())), LIMIT_MS, 'preparing')
    const work = Promise.all(runs.map((run) => run.work()))
    await world.finish(strikeAgainAndAgain(), durationMs + LIMIT_MS, 'the last fault')
    await whole('healing')
    for (const scene of scenes) scene.isHealed = true
    await world.finish(work, LIMIT_MS, 'the end of all clients')
  }

  const broken: string[] = []
  await world.failingOnRejections(live).catch((error: unknown) => {
    broken.push(error instanceof Error ? (error.stack ?? error.message) : String(error))
  })
  broken.push(...runs.flatMap((run) => run.broken()))
  const log = [...brokers, ...nodes].flatMap(({ logger }, index) =>
    logger.lines.map((line) => `${index % brokers.length} ${line}`),
  )
  // Services log an error only for what they do not expect.
  const error = nodes.flatMap(({ logger }) => logger.lines).find((line) => /^\S+ error /.test(line))
  if (error !== undefined) broken.push(`no-service-fails: ${error}`)
  const operations = runs.flatMap(({ history }, index) =>
    Object.entries(history).flatMap(([list, entries]: [string, object[]]) =>
      entries.map((entry) => ({ service: services[index], list, ...entry })),
    ),
  )
  return {
    seed,
    trace: world.trace,
    events: world.events,
    virtualMs: world.nowMs,
    operations: operations.length,
    settings: settingsOf(0),
    faults,
    tiering: undefined,
    replays: brokers.map(({ replays }) => replays),
    broken,
    history: { toJsonLines: () => operations.map((each) => `${JSON.stringify(each)}\n`).join('') },
    log,
  }
}
