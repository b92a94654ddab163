const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
}

/**
 * Converts 1500, '1500ms', '15m', '7d' or '1h30m' to milliseconds. Throws `RangeError` for any
 * other text and for negative numbers.
 */
export function durationMs(duration: number | string): number {
  const ms = typeof duration === 'number' ? duration : parsed(duration)
  if (Number.isFinite(ms) && ms >= 0) return ms
  throw new RangeError(
    `not a duration: ${duration}; expected milliseconds or a text such as 7d, 1h30m or 250ms`,
  )
}

export function isDuration(text: string): boolean {
  return /^(\d+(\.\d+)?(ms|[smhdw]))+$/.test(text)
}

function parsed(text: string): number {
  if (!isDuration(text)) return Number.NaN
  let sum = 0
  for (const [, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|[smhdw])/gy)) {
    sum += Number(amount) * UNIT_MS[unit!]!
  }
  return sum
}

/** Returns a text such as '8d' or '1h30m', which `durationMs` reads. */
export function durationText(ms: number): string {
  let leftMs = Math.round(ms)
  let text = ''
  for (const unit of ['d', 'h', 'm', 's', 'ms']) {
    const amount = Math.floor(leftMs / UNIT_MS[unit]!)
    leftMs %= UNIT_MS[unit]!
    if (amount > 0) text += `${amount}${unit}`
  }
  return text || '0ms'
}
