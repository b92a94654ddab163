import type { Clock, Logger } from '../../../env/env.ts'
import { logLimit } from '../../../env/log-limit.ts'
import type { Metric } from '../../../services/service.ts'

const WARNINGS = {
  removed: 'records were removed before their delivery to an MQTT subscriber',
  too_large: 'a message exceeds the Maximum Packet Size of an MQTT subscriber, and is left out',
  not_retained: 'MQTT could not retain records',
} as const
export type LossReason = keyof typeof WARNINGS

/** Reports what subscribers do not get, since MQTT has no way to tell them. */
export class Losses {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #counts = { removed: 0, too_large: 0, not_retained: 0 }
  /** Each log message has a rate limit of its own, so that one hides no other. */
  readonly #limits = new Map<string, () => boolean>()

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  add(reason: LossReason, count: number, fields: object): void {
    if (count === 0) return
    this.#counts[reason] += count
    this.#log({ count, ...fields }, WARNINGS[reason])
  }

  /** Warns of a lost topic. Nobody knows how many unread records it had, so none are counted. */
  topicIsGone(fields: object): void {
    this.#log(fields, 'a topic was deleted or lost its route while an MQTT subscriber was away')
  }

  metric(): Metric {
    return {
      name: 'ottla_mqtt_records_lost_total',
      type: 'counter',
      help: 'Records that an MQTT subscriber of this node has missed, or that were not retained.',
      samples: Object.entries(this.#counts).map(([reason, value]) => ({
        value,
        labels: { reason },
      })),
    }
  }

  #log(fields: object, message: string): void {
    const mayLog = this.#limits.getOrInsertComputed(message, () => logLimit(this.#clock))
    this.#logger[mayLog() ? 'warn' : 'debug'](fields, message)
  }
}
