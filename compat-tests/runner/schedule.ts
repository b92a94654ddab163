// Which suites a run includes, and which of them run at the same time.
import type { Suite } from './suites.ts'

type Scheduled = Pick<
  Suite,
  'name' | 'what' | 'guards' | 'slowPart' | 'onDemand' | 'lane' | 'limitMs'
>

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
      .flatMap(({ name, what, guards, slowPart }) => [
        `  ${name.padEnd(18)} ${what}`,
        ...(guards === undefined ? [] : [`  ${''.padEnd(18)} guards ${guards}`]),
        ...(slowPart === undefined
          ? []
          : [`  ${''.padEnd(18)} by name or with --all: ${slowPart}`]),
      ]),
  ])
}

/** What runs side by side. Each takes suites of its first lane, and then those of its second. */
const RUNNERS: readonly (readonly Suite['lane'][])[] = [
  ['busy', 'waiting'],
  ['waiting', 'busy'],
  ['waiting', 'busy'],
  ['waiting'],
]

/**
 * Runs the suites with a lane side by side, those that may take longest first. Then it runs the
 * others one after another.
 */
export async function inLanes<S extends Scheduled>(
  suites: readonly S[],
  mayOverlap: boolean,
  run: (suite: S) => Promise<void>,
): Promise<void> {
  const left = new Set(mayOverlap ? suites.toSorted((a, b) => b.limitMs - a.limitMs) : suites)
  const runLanes = async (lanes: readonly Suite['lane'][]) => {
    for (const lane of lanes) {
      for (const suite of left) {
        if (suite.lane === lane && left.delete(suite)) await run(suite)
      }
    }
  }
  if (mayOverlap) await Promise.all(RUNNERS.map(runLanes))
  for (const suite of left) await run(suite)
}
