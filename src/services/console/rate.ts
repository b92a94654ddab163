import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Point, RateData } from './data.ts'
import { authorize, type ConsoleRequest, numberIn } from './request.ts'
import { allChosen } from './topics.ts'

const MAX_STEPS = 60
const MIN_STEPS = 5
/** Limits the offsets that one chart looks up, since a broker reads from a log for each. */
const MAX_LOOKUPS = 5_000

/**
 * Returns the records per second of a topic in the last `minutes`. The logs have that history, in
 * the offsets at points in time, so nobody has to keep one.
 */
export async function rateData({ client, user, name, query }: ConsoleRequest): Promise<RateData> {
  authorize(user, 'DESCRIBE', 'TOPIC', name)
  const led = await allChosen(client, name)
  const steps = Math.min(MAX_STEPS, Math.floor(MAX_LOOKUPS / led.length))
  if (steps < MIN_STEPS) {
    throw new HttpError(400, `the rate is shown for at most ${MAX_LOOKUPS / MIN_STEPS} partitions`)
  }
  const nowMs = client.world.clock.now()
  const spanMs = Math.max(1, numberIn(query.get('minutes') ?? '60')) * 60_000
  if (spanMs > nowMs / 2) throw new HttpError(400, 'the rate is not shown for so long a time')
  const stepMs = Math.ceil(spanMs / steps)
  const lastMs = Math.floor(nowMs / stepMs) * stepMs
  const offsetsAt = async (time: number) => {
    const found = await listOffsets(
      client,
      led.map((each) => ({ time, ...each })),
    )
    return found.map(({ offset }) => offset)
  }
  const ends = await offsetsAt(OffsetTime.latest)
  // Sums the offsets at a time. A partition without a record that late counts with its end.
  const writtenBy = async (timeMs: number) =>
    (await offsetsAt(timeMs)).reduce((sum, offset, index) => {
      const end = ends[index] ?? 0
      return sum + (offset < 0 ? end : Math.min(offset, end))
    }, 0)
  const rateOf = (count: number) => (Math.max(0, count) * 1_000) / stepMs
  // The steps are aligned, so that the chart keeps its shape when reloaded. The last one ends now.
  const points: Point[] = []
  let before = await writtenBy(lastMs - steps * stepMs)
  for (let timeMs = lastMs - (steps - 1) * stepMs; timeMs <= lastMs; timeMs += stepMs) {
    const written = await writtenBy(timeMs)
    points.push({ timeMs, value: rateOf(written - before) })
    before = written
  }
  const all = ends.reduce((sum, end) => sum + end, 0)
  points.push({ timeMs: nowMs, value: rateOf(all - (await writtenBy(nowMs - stepMs))) })
  return { points }
}
