import type { KafkaClient } from '../../../client/kafka-client.ts'
import { SCHEMAS_TOPIC } from '../../../config/own-topics.ts'
import { JobError } from '../../jobs/messages.ts'
import type { StoredSchema } from '../../schemas/schema.ts'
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

/**
 * Reads the topic in which a registry keeps its schemas. The registry need not run. If subjects have
 * ACLs, `mayRead` checks the name of a subject like that of a topic.
 */
export function schemasInCluster(
  client: KafkaClient,
  schemasTopic = SCHEMAS_TOPIC,
  mayRead?: (name: string) => Promise<boolean>,
): SchemaFinder {
  const { stored, log } = new SchemaCache(client, schemasTopic)
  const sourceIn = async (places: readonly StoredSchema[]) => {
    for (const schema of places) {
      const isAllowed = !mayRead || (await mayRead(schema.subject)) || (await mayRead(schemasTopic))
      if (isAllowed) return sourceOf(stored, schema.subject, schema)
    }
    if (places[0] === undefined) return undefined
    const message = `the records have the schema ${places[0].id}, and the user may read no subject with it`
    throw new JobError({ kind: 'denied', message })
  }
  return {
    refresh: () => log.catchUp(),
    withId(id, topic) {
      const context = stored.contextWithId(id, `${topic}-value`)
      return sourceIn(stored.withId(id, context ?? stored.contextWithId(id, `${topic}-key`)))
    },
    latest: (subject) => sourceIn(stored.versionsOf(stored.aliased(subject), false).slice(-1)),
  }
}
