// Which suites run at the same time.
import { readResults } from './results.ts'
import type { Suite } from './suite.ts'

type Scheduled = Pick<Suite, 'name' | 'lane' | 'limitMs'>

/** What runs side by side. Each takes suites of its first lane, and then those of its second. */
const RUNNERS: readonly (readonly Suite['lane'][])[] = [
  ['busy', 'waiting'],
  ['waiting', 'busy'],
  ['waiting', 'busy'],
  ['waiting'],
]

/**
 * Runs the suites with a lane side by side, the longest first. Then it runs the
 * others one after another.
 */
export async function inLanes<S extends Scheduled>(
  suites: readonly S[],
  mayOverlap: boolean,
  run: (suite: S) => Promise<void>,
): Promise<void> {
  const recorded = readResults()
  const seconds = ({ name, limitMs }: S) => recorded[name]?.seconds ?? limitMs / 1_000
  const left = new Set(mayOverlap ? suites.toSorted((a, b) => seconds(b) - seconds(a)) : suites)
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
