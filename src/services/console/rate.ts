import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import { HttpError } from '../../http/http-error.ts'
import type { RateData } from './data.ts'
import { authorize, type ConsoleRequest, numberIn } from './request.ts'
import { chosenPartitions } from './topics.ts'

const MAX_STEPS = 60
const MIN_STEPS = 5
/** Of one chart. A broker reads from a log for each. */
const MAX_LOOKUPS = 5_000

/**
 * Returns the records per second of a topic in the last `minutes`. The logs have that history, in the
 * offsets at points in time, so nobody has to keep one.
 */
export async function rateData({ client, user, name, query }: ConsoleRequest): Promise<RateData> {
  authorize(user, 'DESCRIBE', 'TOPIC', name)
  const { led } = await chosenPartitions(client, name)
  const steps = Math.min(MAX_STEPS, Math.floor(MAX_LOOKUPS / led.length))
  if (steps < MIN_STEPS) {
    throw new HttpError(400, `the rate is shown for at most ${MAX_LOOKUPS / MIN_STEPS} partitions`)
  }
  const nowMs = client.world.clock.now()
  const spanMs = Math.max(1, numberIn(query.get('minutes') ?? '60')) * 60_000
  if (spanMs > nowMs / 2) throw new HttpError(400, 'the rate is not shown for so long a time')
  const stepMs = Math.ceil(spanMs / steps)
  // Whole steps, so that the chart keeps its shape from one look to the next.
  const startMs = (Math.floor(nowMs / stepMs) - steps + 1) * stepMs
  const offsetsAt = async (time: number) => {
    const found = await listOffsets(
      client,
      led.map((each) => ({ time, ...each })),
    )
    return found.map(({ offset }) => offset)
  }
  let later = await offsetsAt(OffsetTime.latest)
  const points: RateData['points'][number][] = []
  for (let step = steps - 1; step >= 0; step--) {
    const timeMs = startMs + step * stepMs
    const found = await offsetsAt(timeMs)
    const earlier = later.map((next, index) => {
      const offset = found[index] ?? -1
      return offset < 0 ? next : Math.min(offset, next)
    })
    const count = later.reduce((sum, next, index) => sum + next - (earlier[index] ?? next), 0)
    // The last step has only begun. Its first moments would make much of few records.
    const lengthMs = Math.max(stepMs / 4, Math.min(stepMs, nowMs - timeMs))
    points.unshift({ timeMs, value: (count * 1_000) / lengthMs })
    later = earlier
  }
  return { points }
}
