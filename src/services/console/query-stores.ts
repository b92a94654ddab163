import { getOrMake } from '../../base/get-or-make.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { JobStore } from '../jobs/store.ts'
import { QUERIES } from '../sql/query-data.ts'

/** Each client reads the queries for itself, since the cluster may allow that to only some. */
export class QueryStores {
  #stores = new WeakMap<KafkaClient, JobStore>()

  of(client: KafkaClient): JobStore {
    return getOrMake(this.#stores, client, () => new JobStore(QUERIES, client, quietLogger))
  }

  forget(): void {
    this.#stores = new WeakMap()
  }
}
