import { throwIfError } from '../broker-error.ts'
import type { KafkaClient } from '../kafka-client.ts'
import type { ProducerIdentity } from '../producer.ts'

const MAX_EPOCH = 0x7fff

/**
 * Hands out each epoch of a producer id once. A partition that takes a new one begins again at
 * sequence 0, and the broker then refuses what is still on its way with an older one (KIP-360). So
 * nothing has to be remembered of a partition that is not in use.
 */
export class ProducerEpochs {
  readonly #client: KafkaClient
  #producerId: number | undefined
  #nextEpoch = 0
  #asking: Promise<void> | undefined

  constructor(client: KafkaClient) {
    this.#client = client
  }

  /** Returns an unused epoch with its producer id, or undefined if `renew` must be called first. */
  take(): ProducerIdentity | undefined {
    const producerId = this.#producerId
    if (producerId === undefined || this.#nextEpoch >= MAX_EPOCH) return undefined
    return { producerId, producerEpoch: this.#nextEpoch++ }
  }

  /** Gets a new producer id. */
  renew(): Promise<void> {
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined
    })
    return this.#asking
  }

  forget(): void {
    this.#producerId = undefined
  }

  async #ask(): Promise<void> {
    const request = { transactionalId: null, transactionTimeoutMs: 60_000 }
    const response = await this.#client.send('InitProducerId', request)
    throwIfError(response)
    this.#producerId = response.producerId
    this.#nextEpoch = response.producerEpoch
  }
}
