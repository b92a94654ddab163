import type { KafkaClient } from '../../../client/kafka-client.ts'
import { SCHEMAS_TOPIC } from '../../../config/own-topics.ts'
import { SchemaCache } from '../../schemas/schema-cache.ts'
import { type SchemaSource, sourceOf } from '../../schemas/schema-source.ts'
import type { Unreadable } from './data-type.ts'

export type FoundSchema = Omit<SchemaSource, 'key'>

/** Where the schemas of records come from. The lookups may reject with `InvalidSchema`. */
export interface SchemaFinder {
  /** Called before lookups that must see all that is registered by now. */
  refresh(): Promise<void>
  /** Finds a schema by its id, in the registry's context that has the subjects of `topic`. */
  withId(id: number, topic: string): Promise<FoundSchema | Unreadable | undefined>
  latest(subject: string): Promise<FoundSchema | undefined>
}

/** Reads the topic in which a registry keeps its schemas. The registry need not run. */
export function schemasInCluster(client: KafkaClient, schemasTopic = SCHEMAS_TOPIC): SchemaFinder {
  const { stored, log } = new SchemaCache(client, schemasTopic)
  return {
    refresh: () => log.catchUp(),
    async withId(id, topic) {
      const context = stored.contextWithId(id, `${topic}-value`)
      const schema = stored.firstWithId(id, context ?? stored.contextWithId(id, `${topic}-key`))
      return schema && sourceOf(stored, schema.subject, schema)
    },
    async latest(subject) {
      const schema = stored.versionsOf(stored.aliased(subject), false).at(-1)
      return schema && sourceOf(stored, schema.subject, schema)
    },
  }
}
