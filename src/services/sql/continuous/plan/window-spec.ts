/** These watermarks are before and after all times. DOUBLE and JSON hold both exactly. */
export const NO_WATERMARK = -9e15
export const LAST_WATERMARK = 9e15

/** Windows `[start, end)` that begin at `offsetMs` plus a multiple of `slideMs` since 1970. */
export interface FixedSpec {
  readonly kind: 'fixed'
  readonly sizeMs: number
  readonly slideMs: number
  readonly offsetMs: number
  /** For CUMULATE: each start has a window for each multiple of this, up to the size. */
  readonly stepMs?: number
}

export interface SessionSpec {
  readonly kind: 'session'
  readonly gapMs: number
  readonly keys: readonly string[]
}

export type WindowSpec = FixedSpec | SessionSpec

export const WINDOW_COLUMNS = ['window_start', 'window_end', 'window_time'] as const

/** Returns the start of the first window that is open, which is one with `end - 1 > watermark`. */
export function firstOpenStart(
  { sizeMs, slideMs, offsetMs }: FixedSpec,
  watermark: number,
): number {
  return (Math.floor((watermark + 1 - sizeMs - offsetMs) / slideMs) + 1) * slideMs + offsetMs
}

/** The end of the first window that is open at a watermark. */
export function firstOpenEnd(spec: FixedSpec, watermark: number): number {
  const closing = stepsOf(spec)
  return firstOpenStart(closing, watermark) + closing.sizeMs
}

/** Returns windows of one size that end where those of `spec` do. This matters for CUMULATE. */
function stepsOf(spec: FixedSpec): FixedSpec {
  return spec.stepMs === undefined ? spec : { ...spec, sizeMs: spec.stepMs, slideMs: spec.stepMs }
}

/** SQL for the start of the last window that begins at `time` or before. */
export function lastStartSql({ slideMs, offsetMs }: FixedSpec, time: string): string {
  return `(${time} - ((${time} - (${offsetMs})) % ${slideMs} + ${slideMs}) % ${slideMs})`
}

/** SQL for the ends of all windows that contain `time`, limited to `from` and `to` if given. */
export function endsSql(spec: FixedSpec, time: string, from?: string, to?: string): string {
  const last = `${lastStartSql(spec, time)} + ${spec.sizeMs}`
  const steps = stepsOf(spec)
  if (spec.sizeMs === steps.slideMs) return last
  const first = `${lastStartSql(steps, `(${time} - ${steps.sizeMs})`)} + ${steps.slideMs + steps.sizeMs}`
  const [low, high] = from
    ? [`greatest(${first}, ${from})`, `least(${last}, ${to})`]
    : [first, last]
  return `unnest(generate_series(${low}, ${high}, ${steps.slideMs}))`
}

/** SQL for the start of the window with this end. */
export function startSql(spec: FixedSpec, end: string): string {
  return spec.stepMs === undefined ? `${end} - ${spec.sizeMs}` : lastStartSql(spec, `(${end} - 1)`)
}

export function describeWindows(spec: WindowSpec): string {
  if (spec.kind === 'session') return `SESSION of ${spec.gapMs} ms by (${spec.keys.join(', ')})`
  const { sizeMs, slideMs, offsetMs, stepMs } = spec
  const sliding = sizeMs === slideMs ? 'TUMBLE' : `HOP by ${slideMs} ms`
  const kind = stepMs === undefined ? sliding : `CUMULATE by ${stepMs} ms`
  return `${kind} of ${sizeMs} ms${offsetMs === 0 ? '' : ` from ${offsetMs} ms`}`
}
