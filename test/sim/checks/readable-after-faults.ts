import type { Check } from './check.ts'

export const healed: Check = {
  name: 'readable-after-faults',
  promise:
    'after the faults, every partition is readable and its last stable offset is the high watermark',
  find(history) {
    const found: string[] = []
    const polls = Map.groupBy(
      history.ok('poll').filter(({ phase }) => phase === 'final'),
      ({ key }) => key,
    )
    for (const { key } of history.of('drained')) {
      const last = polls.get(key)?.at(-1)
      if (last === undefined) found.push(`${key}: could not be read`)
      else if (last.lastStableOffset !== last.highWatermark) {
        found.push(`${key}: stable up to ${last.lastStableOffset} of ${last.highWatermark}`)
      }
    }
    return found
  },
}
