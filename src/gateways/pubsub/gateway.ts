import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Publisher } from '../../client/publisher.ts'
import type { ServiceContext } from '../../services/service.ts'
import type { Directory } from './directory.ts'
import type { Names } from './names.ts'
import type { Store } from './store.ts'

export interface Gateway {
  readonly context: ServiceContext
  /** The client for short requests. Long polls use a fork of it. */
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly names: Names
  readonly store: Store
  readonly directory: Directory
}
