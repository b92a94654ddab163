import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Publisher } from '../../client/publisher.ts'
import type { ServiceContext } from '../../services/service.ts'
import type { BodyMemory } from './api/body-memory.ts'
import type { Counts } from './metrics.ts'
import type { DeclaredStreams } from './streams/declared.ts'
import type { Streams } from './streams/streams.ts'

export interface Gateway {
  readonly context: ServiceContext
  /** The client for short requests. Long polls use a fork of it. */
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly streams: Streams
  readonly declared: DeclaredStreams
  /** Limits the memory of GetRecords responses that clients have not read yet. */
  readonly pages: BodyMemory
  readonly counts: Counts
}
