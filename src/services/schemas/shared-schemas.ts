import type { KafkaClient } from '../../client/kafka-client.ts'
import { SCHEMAS_TOPIC } from '../../config/own-topics.ts'
import type { StartWorker } from '../../env/env.ts'
import type { JsonForm } from './formats/format.ts'
import { type DecoderOptions, RecordDecoder } from './record-decoder.ts'
import { SchemaCache } from './schema-cache.ts'
import { SchemaEncoder } from './schema-encoder.ts'
import { SchemaWorkers } from './schema-workers.ts'

/**
 * The workers and the cache of schemas that all services of a process share. No worker starts and
 * no schema is read until one is needed. Whoever creates it closes it, and then its client.
 */
export class SharedSchemas extends SchemaWorkers {
  readonly cache: SchemaCache

  /** `replicationFactor` applies if a write has to create the schemas topic. */
  constructor(
    client: KafkaClient,
    start: StartWorker,
    topic = SCHEMAS_TOPIC,
    replicationFactor?: number | null,
  ) {
    super(client.world.clock, start)
    this.cache = new SchemaCache(client, topic, replicationFactor ?? undefined)
  }

  encoder(form?: JsonForm): SchemaEncoder {
    return new SchemaEncoder(this.cache, this, form)
  }

  decoder(options: DecoderOptions = {}): RecordDecoder {
    return new RecordDecoder(this.cache, this, options)
  }
}
