import type { LimitUse } from '../config/limit-use.ts'
import type { Clock, Logger, Timer } from '../env/env.ts'
import type { Metric } from '../services/service.ts'

/** The share of a limit from which the log names it. The alert OttlaLimitNear has the same. */
const NEAR = 0.8
const CHECK_MS = 10_000
const REMIND_MS = 3_600_000

export function limitMetrics(limits: readonly LimitUse[]): Metric[] {
  const metric = (name: string, figure: 'used' | 'max' | 'evictable', help: string): Metric => ({
    name,
    type: 'gauge',
    help,
    samples: limits.map((limit) => ({ value: limit[figure] ?? 0, labels: { key: limit.key } })),
  })
  return [
    metric('ottla_limit_used', 'used', 'Use of a limit on something that accumulates.'),
    metric('ottla_limit_evictable', 'evictable', 'The part of it that makes room at the limit.'),
    metric('ottla_limit_max', 'max', 'The limit.'),
  ]
}

/** Logs the limits that are nearly or fully used, until the result is cancelled. */
export function watchLimits(
  clock: Clock,
  logger: Logger,
  limits: () => readonly LimitUse[],
  whyOverfull: () => string | undefined = () => undefined,
): Timer {
  const quietUntilMs = new Map<string, number>()
  const isDue = (message: string) => {
    if (clock.monotonicMs() < (quietUntilMs.get(message) ?? 0)) return false
    quietUntilMs.set(message, clock.monotonicMs() + REMIND_MS)
    return true
  }
  const check = () => {
    timer = clock.after(CHECK_MS, check)
    const overfull = whyOverfull()
    if (overfull !== undefined && isDue('overfull')) logger.error({}, overfull)
    for (const limit of limits()) {
      if (limit.used === 0 || limit.used < NEAR * limit.max) continue
      const [level, message] = lineOf(limit)
      if (isDue(message)) logger[level]({ used: limit.used, max: limit.max }, message)
    }
  }
  let timer = clock.after(CHECK_MS, check)
  return { cancel: () => timer.cancel() }
}

function lineOf({ key, used, max, evictable = 0 }: LimitUse): ['info' | 'warn', string] {
  const kept = used - evictable
  if (kept < NEAR * max) return ['info', `idle entries make room at the limit of ${key}`]
  return ['warn', `the limit of ${key} is ${kept < max ? 'nearly ' : ''}reached`]
}
