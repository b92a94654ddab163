import { prepareLinearPatterns } from '../../base/linear-pattern.ts'
import {
  type ClientMetricsConfig,
  clientMetricsConfig,
  type MatchedAttribute,
} from '../../config/client-metrics.ts'
import { clientMetricsKeys } from '../../config/keys/client-metrics.ts'
import { crc32c } from '../../records/crc32c.ts'
import type { MetadataView } from '../metadata/image.ts'

/** The client attributes that a subscription can match; '' for those the client did not send. */
export type TelemetryClient = Readonly<Record<MatchedAttribute, string>>

/** What one client is asked to push. */
export interface Subscription {
  /** A hash of the content, so that all brokers compute the same id and accept a push with it. */
  readonly id: number
  /** Prefixes of metric names. A single `*` selects all metrics, an empty list none. */
  readonly metrics: readonly string[]
  readonly intervalMs: number
}

const ALL = '*'

/** Combines all matching client metrics subscriptions into one per client. */
export class Subscriptions {
  readonly #metadata: MetadataView
  /** The parsed subscriptions, cached so that a change of one does not recompile the others. */
  readonly #parsed = new WeakMap<ReadonlyMap<string, string>, ClientMetricsConfig>()

  constructor(metadata: MetadataView) {
    this.#metadata = metadata
  }

  async of(client: TelemetryClient): Promise<Subscription> {
    await prepareLinearPatterns()
    const matching = this.#current().filter(({ match }) =>
      match.every((condition) => condition?.pattern.matches(client[condition.attribute])),
    )
    const wanted = new Set(matching.flatMap(({ metrics }) => metrics))
    const metrics = wanted.has(ALL) ? [ALL] : [...wanted].sort()
    const longestMs = clientMetricsKeys['interval.ms'].default
    const intervalMs = Math.min(longestMs, ...matching.map((one) => one.intervalMs))
    const text = Buffer.from(JSON.stringify([client.client_instance_id, metrics, intervalMs]))
    return { id: crc32c(text, 0, text.length) | 0, metrics, intervalMs }
  }

  #current(): readonly ClientMetricsConfig[] {
    return [...this.#metadata.current.clientMetricsConfigs.values()].map((configs) =>
      this.#parsed.getOrInsertComputed(configs, () => clientMetricsConfig(configs)),
    )
  }
}
