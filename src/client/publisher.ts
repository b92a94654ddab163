import type { RecordToBuild } from '../records/build.ts'
import type { KafkaClient } from './kafka-client.ts'
import { Producer } from './producer.ts'
import type { Position } from './topic-partition.ts'

export interface RecordToPublish extends RecordToBuild {
  /** Undefined to choose it by the key. */
  readonly partition?: number | undefined
}

/** Where a record is stored on all in-sync replicas, or why that is not certain. */
export type Published = Position | Error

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
  async publish(topic: string, records: readonly RecordToPublish[]): Promise<readonly Published[]> {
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
