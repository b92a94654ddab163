// What the windows of a stream are, computed one record at a time without any care for speed.

export interface Event {
  readonly id: number
  readonly k: string
  readonly ts: number
}

export type Windows =
  { size: number; slide: number } | { size: number; step: number } | { gap: number }

interface Open {
  k: string
  start: number
  end: number
  ids: number[]
}

/** Events whose times ascend but for a seeded disorder, which some exceed by far. */
export function disordered(seed: number, count: number, partitionCount: number): Event[][] {
  let state = seed * 7919
  const below = (limit: number) => {
    state = (state * 48271) % 2147483647
    return state % limit
  }
  const partitions = Array.from({ length: partitionCount }, (): Event[] => [])
  for (let id = 0, time = 100_000; id < count; id++) {
    // Coarse times, so that bounds and watermarks often coincide.
    time += below(4) * 250
    const behind = below(10) === 0 ? below(100) : below(10)
    partitions[below(partitionCount)]?.push({
      id,
      k: `k${below(6)}`,
      ts: time - behind * 250 - (below(5) === 0 ? 1 : 0),
    })
  }
  return partitions
}

/** Returns a line `key start end ids` for each window, and the ids of the late events. */
export function reference(partitions: readonly Event[][], delay: number, windows: Windows) {
  const queues = partitions.map((events) => ({ events: [...events], watermark: -Infinity }))
  const rows: string[] = []
  const late: number[] = []
  let open: Open[] = []
  for (;;) {
    const waiting = queues.filter(({ events }) => events.length > 0)
    const watermark = Math.min(...waiting.map((queue) => queue.watermark))
    for (const { k, start, end, ids } of open.filter(({ end }) => end - 1 <= watermark)) {
      rows.push(`${k} ${start} ${end} ${ids.sort((left, right) => left - right)}`)
    }
    open = open.filter(({ end }) => end - 1 > watermark)
    const queue = waiting.find((each) => each.watermark === watermark)
    const event = queue?.events.shift()
    if (queue === undefined || event === undefined) return { rows: rows.sort(), late: late.sort() }
    const { id, k, ts } = event
    queue.watermark = Math.max(watermark, ts - delay)
    let isKept = false
    for (const own of windowsOf(event, windows)) {
      const joined = open.filter(
        (other) =>
          other.k === k &&
          ('gap' in windows
            ? other.start <= own.end && own.start <= other.end
            : other.start === own.start && other.end === own.end),
      )
      const all = [own, ...joined]
      const end = Math.max(...all.map((each) => each.end))
      if (end - 1 <= watermark) continue
      const start = Math.min(...all.map((each) => each.start))
      open = open.filter((other) => !joined.includes(other))
      open.push({ k, start, end, ids: all.flatMap(({ ids }) => ids) })
      isKept = true
    }
    if (!isKept) late.push(id)
  }
}

function windowsOf({ id, k, ts }: Event, windows: Windows): Open[] {
  if ('gap' in windows) return [{ k, start: ts, end: ts + windows.gap, ids: [id] }]
  if ('step' in windows) {
    const { size, step } = windows
    const start = Math.floor(ts / size) * size
    const ends = Array.from({ length: size / step }, (_, index) => start + (index + 1) * step)
    return ends.filter((end) => end > ts).map((end) => ({ k, start, end, ids: [id] }))
  }
  const { size, slide } = windows
  return Array.from({ length: size / slide }, (_, index) => {
    const start = (Math.floor(ts / slide) - index) * slide
    return { k, start, end: start + size, ids: [id] }
  })
}

export const KINDS = {
  tumble: [
    "TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '7' SECOND)",
    { size: 7_000, slide: 7_000 },
  ],
  hop: [
    "TABLE(HOP(TABLE events, DESCRIPTOR(ts), INTERVAL '2' SECOND, INTERVAL '6' SECOND))",
    { size: 6_000, slide: 2_000 },
  ],
  cumulate: [
    "CUMULATE(TABLE events, DESCRIPTOR(ts), INTERVAL '3' SECOND, INTERVAL '9' SECOND)",
    { size: 9_000, step: 3_000 },
  ],
  session: [
    "SESSION(TABLE events PARTITION BY k, DESCRIPTOR(ts), INTERVAL '3' SECOND)",
    { gap: 3_000 },
  ],
} as const

export const DELAY_MS = 2_000

/** Writes the lines of `reference` to a topic with the name of the kind. */
export function scriptFor(kinds: readonly (keyof typeof KINDS)[], options = ''): string {
  const inserts = kinds.map(
    (kind) => `INSERT INTO ${kind}
      SELECT concat_ws(' ', k, epoch_ms(window_start), epoch_ms(window_end), string_agg(id ORDER BY id)) AS line
      FROM ${KINDS[kind][0]} GROUP BY k, window_start, window_end;`,
  )
  return `SET 'ottla.late.topic' = 'late';
    CREATE TABLE events (id INT, k STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '2' SECOND) ${options};
    ${inserts.join('\n')}`
}
