// The wait of `not.toReceiveRecord`. Unlike `waitForIdle`, it fits the time limit of the test, and
// only warns of an application that does not rest.
import type { Clock } from '../../env/env.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { NotYet, poll } from '../../env/until.ts'
import { QUIET_MS } from '../consumers/verdicts.ts'
import type { WaitForIdleOptions } from '../contract/contract.ts'
import { idleIf, type Unrest } from './unrest.ts'

/** The key of a broker's method for this wait, which the matchers call from another bundle. */
export const WAIT_FOR_REST = Symbol.for('ottla.waitForRest')

/** Ends early once `isFound` says so. Rejects for a consumer that has gone during the test. */
export type WaitForRest = (
  options: WaitForIdleOptions,
  time: TestTime,
  isFound: () => Promise<boolean>,
) => Promise<void>

export interface TestTime {
  /** For how long the test has run, with its hooks, if that is known. */
  readonly usedMs: number | undefined
  /** The longest wait that leaves the test enough of its time limit. */
  readonly spareMs: number
}

interface Means {
  readonly clock: Clock
  readonly unrest: (options: WaitForIdleOptions) => Promise<Unrest>
}

/** A client that commits every 5 s does so twice in this time. */
const LONGEST_MS = 12_000
/** Producers hold a record back for up to this long by default. */
const LINGER_MS = 1_000

export async function waitForRest(
  { clock, unrest }: Means,
  ...[options, { usedMs = Infinity, spareMs }, isFound]: Parameters<WaitForRest>
): Promise<void> {
  const { timeoutMs, quietMs } = options
  // The application needs some time for its work before a quiet time can begin.
  const limitMs = Math.max(timeoutMs ?? Math.min(spareMs, LONGEST_MS), 1.25 * (quietMs ?? 0))
  const lookMs = Math.max(timeoutMs ?? 0, quietMs ?? Math.min(QUIET_MS, limitMs))
  const asked = limitMs < 2 * QUIET_MS ? { ...options, quietMs: quietMs ?? limitMs / 2 } : options
  const startMs = clock.monotonicMs()
  const waitedMs = () => Math.round(clock.monotonicMs() - startMs)
  await poll(clock, lookMs, async () => (await isFound()) || new NotYet(''))
  let idle: true | NotYet = true
  let hasCrashed = false
  let workedMs = 0
  const ended = await poll(clock, limitMs - waitedMs(), async () => {
    if (await isFound()) return true
    const found = await unrest(asked)
    const gone = found.gone.filter(({ hasHandled }) => !hasHandled)
    idle = idleIf({ ...found, gone })
    hasCrashed = gone.some(({ agoMs }) => agoMs !== undefined && agoMs <= usedMs + waitedMs())
    if (hasCrashed || found.unfinished.length > 0) workedMs = waitedMs()
    // An application that still writes long after its last work has a heartbeat.
    else if (found.recent.length === 0 || waitedMs() - workedMs >= 2 * lookMs) return true
    return new NotYet('')
  })
  if (await isFound()) return
  const complaint = complaintOf(idle)
  if (hasCrashed) throw new Error(`after ${waitedMs()} ms: ${complaint}`)
  const passes = `not.toReceiveRecord passes after ${waitedMs()} ms`
  const isCut = (timeoutMs ?? quietMs) === undefined && spareMs < LONGEST_MS
  const remedy = 'The time limit of its test has ended the wait: raise that first.'
  const isHasty = async () => lookMs < LINGER_MS || (await unrest(options)).recent.length > 0
  if (complaint !== undefined) {
    warn(`${passes}, but ${complaint}${isCut && ended instanceof NotYet ? `\n${remedy}` : ''}`)
  } else if (isCut && lookMs < QUIET_MS && (await isHasty())) {
    warn(`${passes} already, since its test is near the time limit. Raise that, or pass timeoutMs.`)
  }
}

function complaintOf(idle: true | NotYet): string | undefined {
  return idle === true ? undefined : idle.complaint()
}
