import timers from 'node:timers'

/** Captured when the module loads, since test frameworks replace these. */
const { clearTimeout, setTimeout } = timers

/**
 * Returns for how long each pending timer of this delay has run. Node has no interface for that, but
 * links all timers of one delay in a list. If it stops doing so, the result is empty.
 */
export function timerAgesMs(delayMs: number): number[] {
  const probe = setTimeout(() => {}, delayMs)
  const { _idleStart: nowMs, _idleNext: newest } = Object(probe)
  const ages: number[] = []
  for (let it = newest; it !== probe && typeof it?._idleStart === 'number'; it = it._idleNext) {
    ages.push(nowMs - it._idleStart)
  }
  clearTimeout(probe)
  return ages
}
