import type { SimBroker } from './broker.ts'
import { Link } from './link.ts'
import type { SimInternet } from './network.ts'
import type { SeededRandom } from './seeded-random.ts'
import type { World } from './world.ts'

const MINUTE_MS = 60_000
const ERRORS_MS = [2, 30, 120, 24 * 60, 9 * 24 * 60].flatMap((minutes) => [
  minutes * MINUTE_MS,
  -minutes * MINUTE_MS,
])
const MEGABITS = [5, 5, 10, 20, 100]
const DRIFT_STEP_MS = 500

/**
 * Gives each link between two nodes a speed. Half of the time, all that a node sends shares one link.
 * Returns the lowest speed.
 */
export function narrowLinks(
  world: World,
  internet: SimInternet,
  nodes: readonly SimBroker[],
  random: SeededRandom,
): number {
  let lowest = Number.POSITIVE_INFINITY
  const link = () => {
    const megabits = random.pick(MEGABITS)
    lowest = Math.min(lowest, megabits)
    return new Link(world, megabits)
  }
  for (const from of nodes) {
    const shared = random.oneIn(2) ? link() : undefined
    for (const to of nodes) if (to !== from) internet.narrow(from.name, to.name, shared ?? link())
  }
  return lowest
}

/** Lets the wall clock of each node be off, drift by up to 2 %, and jump, until `isOver`. */
export async function wrongClocks(
  world: World,
  nodes: readonly SimBroker[],
  random: SeededRandom,
  { isOver, note }: { readonly isOver: () => boolean; readonly note: (text: string) => void },
): Promise<void> {
  const jump = (node: SimBroker) => {
    const errorMs = random.oneIn(2) ? 0 : random.pick(ERRORS_MS)
    node.correctClock()
    node.stepClock(errorMs)
    note(`the clock of ${node.name} is off by ${errorMs / MINUTE_MS} minutes`)
  }
  const drifts = nodes.map(() => random.between(-10, 10))
  for (const node of nodes) if (random.oneIn(2)) jump(node)
  while (!isOver()) {
    await world.sleep(DRIFT_STEP_MS)
    for (const [at, node] of nodes.entries()) node.stepClock(drifts[at]!)
    if (random.oneIn(20)) jump(random.pick(nodes))
  }
}
