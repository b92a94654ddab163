import { availableParallelism } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { run } from '../runner/command.ts'
import type { ClusterNode } from '../servers/cluster.ts'
import type { Application } from './applications.ts'
import type { Network } from './network.ts'

export interface Targets {
  readonly nodes: readonly ClusterNode[]
  readonly network: Network
  readonly applications: readonly Application[]
}

export interface Fault {
  readonly kind: keyof typeof kinds
  readonly ms: number
  /** 0, 1 or 2: chooses a node, or a third of the clients. */
  readonly victim: number
}

async function pauseNodes(nodes: readonly ClusterNode[], ms: number): Promise<void> {
  for (const { process } of nodes) process.pause()
  await sleep(ms)
  for (const { process } of nodes) process.resume()
}

async function cutOff(network: Network, nodes: readonly ClusterNode[], ms: number): Promise<void> {
  network.isolate(nodes)
  await sleep(ms)
  network.isolate([])
}

const kinds = {
  'a node is paused': ({ nodes }, ms, victim) => pauseNodes([nodes[victim]!], ms),
  'all nodes are paused': ({ nodes }, ms) => pauseNodes(nodes, ms),
  'a node is cut off': ({ network, nodes }, ms, victim) => cutOff(network, [nodes[victim]!], ms),
  'all nodes are cut off': ({ network, nodes }, ms) => cutOff(network, nodes, ms),
  async 'clients are paused'({ applications }, ms, victim) {
    const paused = applications.filter((_, index) => index % 3 === victim)
    for (const { command } of paused) command.child.kill('SIGSTOP')
    await sleep(ms)
    for (const { command } of paused) command.child.kill('SIGCONT')
  },
  async 'the processors are starved'(_, ms) {
    // Each loop ends by itself, even if the suite is killed.
    const loop = ['-e', `while (performance.now() < ${ms});`]
    const length = 4 * availableParallelism()
    await Promise.all(Array.from({ length }, () => run(process.execPath, loop)))
  },
} satisfies Record<string, (targets: Targets, ms: number, victim: number) => Promise<void>>

export function inject({ kind, ms, victim }: Fault, targets: Targets): Promise<void> {
  return kinds[kind](targets, ms, victim)
}

/** The groups get a new number of members, and the faults occur while they rebalance. */
export interface Round {
  readonly members: number
  readonly faults: readonly Fault[]
}

/** Groups start with one member. Each pair of rounds has every kind of fault once. */
export function schedule(seed: number): Round[] {
  const random = new SeededRandom(seed)
  const draw = (kind: Fault['kind']): Fault => ({
    kind,
    ms: random.between(100, 5_000),
    victim: random.below(3),
  })
  const pair = (): Round[] => [
    {
      members: 3,
      faults: [draw('all nodes are paused'), draw('a node is paused'), draw('clients are paused')],
    },
    {
      members: 2,
      faults: [
        draw('the processors are starved'),
        draw('a node is cut off'),
        draw('all nodes are cut off'),
      ],
    },
  ]
  const split: Fault = { kind: 'all nodes are cut off', ms: 12_000, victim: 0 }
  return [...pair(), ...pair(), { members: 2, faults: [split] }]
}
