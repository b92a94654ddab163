/** The first is before all times and the second after them. DOUBLE and JSON hold both exactly. */
export const NO_WATERMARK = -9e15
export const LAST_WATERMARK = 9e15

/** Windows `[start, end)` that begin at `offsetMs` plus a multiple of `slideMs` since 1970. */
export interface FixedSpec {
  readonly kind: 'fixed'
  readonly sizeMs: number
  readonly slideMs: number
  readonly offsetMs: number
}

export interface SessionSpec {
  readonly kind: 'session'
  readonly gapMs: number
  readonly keys: readonly string[]
}

export type WindowSpec = FixedSpec | SessionSpec

export const WINDOW_COLUMNS = ['window_start', 'window_end', 'window_time'] as const

/** The start of the first window that is open at a watermark: those up to `end - 1` are closed. */
export function firstOpenStart(
  { sizeMs, slideMs, offsetMs }: FixedSpec,
  watermark: number,
): number {
  return (Math.floor((watermark + 1 - sizeMs - offsetMs) / slideMs) + 1) * slideMs + offsetMs
}

/** SQL for the start of the last window that begins at `time` or before. */
export function lastStartSql({ slideMs, offsetMs }: FixedSpec, time: string): string {
  return `(${time} - ((${time} - (${offsetMs})) % ${slideMs} + ${slideMs}) % ${slideMs})`
}

/** SQL for the starts of all windows that contain `time`, limited to `from` and `to` if given. */
export function startsSql(spec: FixedSpec, time: string, from?: string, to?: string): string {
  const last = lastStartSql(spec, time)
  if (spec.sizeMs === spec.slideMs) return last
  const first = `${lastStartSql(spec, `(${time} - ${spec.sizeMs})`)} + ${spec.slideMs}`
  const [low, high] = from
    ? [`greatest(${first}, ${from})`, `least(${last}, ${to})`]
    : [first, last]
  return `unnest(generate_series(${low}, ${high}, ${spec.slideMs}))`
}

/** SQL for the `WINDOW_COLUMNS`, from milliseconds. */
export function windowColumnsSql(start: string, end: string): string {
  return [start, end, `${end} - 1`]
    .map((ms, index) => `epoch_ms(${ms}) AS ${WINDOW_COLUMNS[index]}`)
    .join(', ')
}

export function describeWindows(spec: WindowSpec): string {
  if (spec.kind === 'session') return `SESSION of ${spec.gapMs} ms by (${spec.keys.join(', ')})`
  const { sizeMs, slideMs, offsetMs } = spec
  const kind = sizeMs === slideMs ? 'TUMBLE' : `HOP by ${slideMs} ms`
  return `${kind} of ${sizeMs} ms${offsetMs === 0 ? '' : ` from ${offsetMs} ms`}`
}
