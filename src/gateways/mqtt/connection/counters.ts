import { loggable } from '../../../base/loggable.ts'
import type { Clock, Logger } from '../../../env/env.ts'
import { logLimit } from '../../../env/log-limit.ts'
import type { Metric } from '../../../services/service.ts'
import { Reason, reasonName } from '../model/reasons.ts'

export interface Disconnection {
  readonly clientId: string | undefined
  readonly remoteAddress: string
  readonly reason: number
  readonly text: string
}

/** What connections report: figures for metrics, and lines for the log. */
export class Counters {
  receivedBytes = 0
  sentBytes = 0
  readonly #disconnections = new Map<number, number>()
  readonly #logger: Logger
  readonly #mayLog: () => boolean

  constructor(clock: Clock, logger: Logger) {
    this.#mayLog = logLimit(clock)
    this.#logger = logger
  }

  /** Counts and logs a disconnection. Before MQTT 5, only the log can tell the reason. */
  disconnected({ clientId, remoteAddress, reason, text }: Disconnection): void {
    this.#disconnections.set(reason, (this.#disconnections.get(reason) ?? 0) + 1)
    const level = reason !== Reason.serverShuttingDown && this.#mayLog() ? 'info' : 'debug'
    if (!this.#logger.isLevelEnabled(level)) return
    const fields = {
      clientId: loggable(clientId ?? null),
      remoteAddress,
      reason: reasonName(reason),
      detail: loggable(text),
    }
    this.#logger[level](fields, 'closed the connection of an MQTT client')
  }

  failed(error: unknown): void {
    if (this.#mayLog()) this.#logger.error({ err: error }, 'the MQTT gateway failed')
  }

  metrics(): Metric[] {
    return [
      {
        name: 'ottla_mqtt_bytes_total',
        type: 'counter',
        help: 'Bytes of MQTT packets.',
        samples: [
          { value: this.receivedBytes, labels: { direction: 'received' } },
          { value: this.sentBytes, labels: { direction: 'sent' } },
        ],
      },
      {
        name: 'ottla_mqtt_disconnects_total',
        type: 'counter',
        help: 'MQTT connections that the gateway has refused or closed.',
        samples: [...this.#disconnections].map(([reason, value]) => ({
          value,
          labels: { reason: reasonName(reason) },
        })),
      },
    ]
  }
}
