// Which suites a run includes, and which of them run at the same time.
import type { Suite } from './suites.ts'

type Scheduled = Pick<Suite, 'name' | 'what' | 'guards' | 'onDemand' | 'lane'>

function kindOf({ guards, onDemand }: Scheduled): 'default' | 'slow' | 'on demand' {
  if (onDemand === true) return 'on demand'
  return guards === undefined ? 'default' : 'slow'
}

/** The named suites. Without names, the default ones; `all` adds the default and the slow ones. */
export function select<S extends Scheduled>(
  suites: readonly S[],
  names: readonly string[],
  all: boolean,
): S[] {
  return suites.filter((suite) => {
    if (names.includes(suite.name)) return true
    if (all) return kindOf(suite) !== 'on demand'
    return names.length === 0 && kindOf(suite) === 'default'
  })
}

export function listing(suites: readonly Scheduled[]): string[] {
  const headings = {
    default: 'Run by default:',
    slow: 'Slow, run by name or with --all:',
    'on demand': 'Slow, run only by name:',
  }
  return Object.entries(headings).flatMap(([kind, heading]) => [
    heading,
    ...suites
      .filter((suite) => kindOf(suite) === kind)
      .flatMap(({ name, what, guards }) => [
        `  ${name.padEnd(18)} ${what}`,
        ...(guards === undefined ? [] : [`  ${''.padEnd(18)} guards ${guards}`]),
      ]),
  ])
}

/** Runs the two lanes side by side, and then the suites without a lane, one after another. */
export async function inLanes<S extends Scheduled>(
  suites: readonly S[],
  mayOverlap: boolean,
  run: (suite: S) => Promise<void>,
): Promise<void> {
  const runLane = async (lane: Suite['lane']) => {
    for (const suite of suites) {
      if ((mayOverlap ? suite.lane : undefined) === lane) await run(suite)
    }
  }
  await Promise.all([runLane('busy'), runLane('waiting')])
  await runLane(undefined)
}
