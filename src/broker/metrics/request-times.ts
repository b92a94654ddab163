import type { Clock } from '../../env/env.ts'
import { type ApiTable, withRows } from '../api/api-row.ts'
import { onResponse } from '../api/responses.ts'
import type { Family, Sample } from './exposition.ts'

/** Upper bounds of the histogram in seconds, from an immediate answer to a long poll. */
const BOUNDS = [0.0001, 0.0005, 0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 30]

class ApiTimes {
  count = 0
  sumMs = 0
  /** Number of requests per bucket, not cumulative. */
  readonly buckets = new Float64Array(BOUNDS.length)

  add(ms: number): void {
    this.count++
    this.sumMs += ms
    const bucket = BOUNDS.findIndex((seconds) => ms <= seconds * 1_000)
    if (bucket !== -1) this.buckets[bucket]! += 1
  }
}

/**
 * Counts and times the requests of each API. Requests whose connection closes before the response
 * are not counted.
 */
export class RequestTimes {
  readonly #clock: Clock
  readonly #byApi = new Map<string, ApiTimes>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns the same APIs with timed handlers. */
  around(apis: ApiTable): ApiTable {
    return withRows(apis, (name, row) => {
      const times = new ApiTimes()
      this.#byApi.set(name, times)
      return {
        ...row,
        handle: (context, request) => {
          const startMs = this.#clock.monotonicMs()
          return onResponse(row.handle(context, request), (response) => {
            times.add(this.#clock.monotonicMs() - startMs)
            return response
          })
        },
      }
    })
  }

  families(): readonly Family[] {
    const used = [...this.#byApi].filter(([, { count }]) => count > 0)
    return [
      {
        name: 'kafka_network_requestmetrics_requests_total',
        type: 'counter',
        help: 'Requests that were answered.',
        samples: used.map(([request, { count }]) => ({ value: count, labels: { request } })),
      },
      {
        name: 'ottla_request_duration_seconds',
        type: 'histogram',
        help: 'From the start of a request to its answer; waiting for data or members counts.',
        samples: used.flatMap(([request, times]) => histogram(request, times)),
      },
    ]
  }
}

function histogram(request: string, { buckets, count, sumMs }: ApiTimes): Sample[] {
  let below = 0
  const samples: Sample[] = BOUNDS.map((le, index) => {
    below += buckets[index]!
    return { suffix: '_bucket', value: below, labels: { request, le } }
  })
  samples.push(
    { suffix: '_bucket', value: count, labels: { request, le: '+Inf' } },
    { suffix: '_sum', value: sumMs / 1_000, labels: { request } },
    { suffix: '_count', value: count, labels: { request } },
  )
  return samples
}
