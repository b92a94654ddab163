import type { KafkaClient } from '../../client/kafka-client.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { type JobNames, JobStore } from '../jobs/store.ts'

/** Keeps the stored queries and connectors separately for each client, since their ACLs differ. */
export class QueryStores {
  #stores = new WeakMap<KafkaClient, Map<JobNames, JobStore>>()

  of(client: KafkaClient, kind: JobNames): JobStore {
    const stores = this.#stores.getOrInsertComputed(client, () => new Map<JobNames, JobStore>())
    return stores.getOrInsertComputed(kind, () => new JobStore(kind, client, quietLogger))
  }

  forget(): void {
    this.#stores = new WeakMap()
  }
}
