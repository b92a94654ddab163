import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Publisher } from '../../client/publisher.ts'
import type { ServiceContext } from '../../services/service.ts'
import type { BodyMemory } from './api/body-memory.ts'
import type { Counts } from './metrics.ts'
import type { DeclaredStreams } from './streams/declared.ts'
import type { Streams } from './streams/streams.ts'

/** What the operations share. */
export interface Gateway {
  readonly context: ServiceContext
  /** For short requests. Long polls take a fork. */
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly streams: Streams
  readonly declared: DeclaredStreams
  /** The answers of GetRecords that clients have not taken yet. */
  readonly pages: BodyMemory
  readonly counts: Counts
}
