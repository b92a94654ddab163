import type { Metric } from '../../services/service.ts'

/** The counters of this node's gateway. */
export class Counts {
  /** The numbers of records that were put and read. */
  put = 0
  read = 0
  /** Request counts by operation, and then by error type. */
  readonly #requests = new Map<string, Map<string, number>>()

  request(operation: string, error = 'none'): void {
    const own = this.#requests.getOrInsertComputed(operation, () => new Map<string, number>())
    own.set(error, (own.get(error) ?? 0) + 1)
  }

  metrics(): readonly Metric[] {
    return [
      {
        name: 'ottla_kinesis_requests_total',
        type: 'counter',
        help: 'Requests to the Kinesis gateway, by operation and type of error.',
        samples: [...this.#requests].flatMap(([operation, own]) =>
          [...own].map(([error, value]) => ({ value, labels: { operation, error } })),
        ),
      },
      {
        name: 'ottla_kinesis_records_total',
        type: 'counter',
        help: 'Records that were put and read through the Kinesis gateway.',
        samples: [
          { value: this.put, labels: { direction: 'put' } },
          { value: this.read, labels: { direction: 'read' } },
        ],
      },
    ]
  }
}
