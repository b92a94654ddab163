import type { RecordToBuild } from '../records/build.ts'
import type { KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { Producer } from './producer.ts'
import type { Position } from './topic-partition.ts'

export interface RecordToPublish extends RecordToBuild {
  /** Undefined to choose it by the key. */
  readonly partition?: number | undefined
}

/** Where a record is stored on all in-sync replicas, or why that is not certain. */
export type Published = Position | Error

/** The record was sent and not acknowledged. It may be stored, now or later, but at most once. */
export class UnknownOutcome extends Error {
  override readonly name = 'UnknownOutcome'
}

export interface PublishOptions {
  /** Asked if the topic does not exist: whether the cluster may create it. Default: yes. */
  readonly mayCreate?: () => boolean
}

/** A producer that lives as long as a service, and is shared by its users. */
export class Publisher {
  readonly #client: KafkaClient
  #producer: Producer

  constructor(client: KafkaClient) {
    this.#client = client.fork()
    this.#producer = new Producer(this.#client)
  }

  /**
   * Resolves to an outcome for each record. Rejects with `BrokerError` or `NetworkError` if none was
   * sent, as for an unknown topic.
   */
  async publish(
    topic: string,
    records: readonly RecordToPublish[],
    { mayCreate }: PublishOptions = {},
  ): Promise<readonly Published[]> {
    if (mayCreate?.() === false) await Leaders.of(this.#client, [topic])
    const outcomes: Promise<Published>[] = []
    for (const record of records) {
      const { delivery } = await this.#producer.send({ topic, ...record })
      outcomes.push(delivery.catch((error: Error) => error))
    }
    return Promise.all(outcomes)
  }

  /** Forgets all that it knows of the cluster, whose data was replaced. */
  forget(): void {
    this.#producer = new Producer(this.#client)
  }

  close(): void {
    this.#client.close()
  }
}
