import { labelsOf, mapOf, retentionOf, shortenText } from '../checks.ts'
import { timeOf } from '../messages/time.ts'
import { type Message, messageOf } from '../messages/types.ts'
import { DELETED_SCHEMA, parseName } from '../names.ts'
import { invalid, notFound, notServed } from '../status.ts'
import type { Store } from '../store.ts'
import type { SchemaBinding, StoredSchema, StoredTopic, TopicSettings } from '../stored.ts'

const MAX_REGIONS = 200
const REGION = /^[a-z][a-z0-9-]{0,62}$/

/** Fields of unsupported features are listed too, since an update may clear them. */
export const MUTABLE_FIELDS = [
  'labels',
  'messageRetentionDuration',
  'messageStoragePolicy',
  'schemaSettings',
  'kmsKeyName',
  'ingestionDataSourceSettings',
  'messageTransforms',
] as const

/** Returns all settings but the schema. Throws `StatusError`. */
export function settingsOf(topic: Message<'Topic'>): TopicSettings {
  if (topic.kmsKeyName !== '') throw notServed('encryption with Cloud KMS (kms_key_name)')
  if (topic.ingestionDataSourceSettings) {
    throw notServed('import topics (ingestion_data_source_settings)')
  }
  if (topic.messageTransforms) throw notServed('transforms (message_transforms)')
  if (topic.tags.size > 0) throw notServed('the tags of Resource Manager (tags)')
  const { messageRetentionDuration: retention, messageStoragePolicy: policy } = topic
  const regions = policy?.allowedPersistenceRegions ?? []
  if (regions.length > MAX_REGIONS || !regions.every((region) => REGION.test(region))) {
    throw invalid('The allowed_persistence_regions of the message_storage_policy are not regions.')
  }
  return {
    labels: labelsOf(topic.labels),
    retentionMs: retention && retentionOf(retention),
    storagePolicy: policy && { regions, enforceInTransit: policy.enforceInTransit },
  }
}

export function bindingOf(
  store: Store,
  settings: Message<'SchemaSettings'> | undefined,
): SchemaBinding | undefined {
  if (settings === undefined) return undefined
  const { schema: name, encoding, firstRevisionId, lastRevisionId } = settings
  // Some clients clear the settings with empty ones.
  if (name === '' && encoding === 'ENCODING_UNSPECIFIED') return undefined
  const schema = store.schemas.get(parseName('schemas', name).name)
  if (schema === undefined) throw notFound(name)
  if (encoding !== 'JSON' && encoding !== 'BINARY') {
    throw invalid('The encoding of the schema_settings must be JSON or BINARY.')
  }
  const [first = -1, last = -1] = [firstRevisionId, lastRevisionId].map((id) => {
    const index = schema.revisionIds.indexOf(id)
    if (index < 0 && id !== '') throw notFound(`${name}@${shortenText(id)}`)
    return index
  })
  if (last >= 0 && first > last) {
    throw invalid(
      'The first_revision_id of the schema_settings is newer than the last_revision_id.',
    )
  }
  return { name, id: schema.id, encoding, firstRevisionId, lastRevisionId }
}

/** Returns the schema of a topic's binding, or undefined if it was deleted. */
export function boundSchema(store: Store, { name, id }: SchemaBinding): StoredSchema | undefined {
  const schema = store.schemas.get(name)
  return schema?.id === id ? schema : undefined
}

export function topicMessageOf(store: Store, topic: StoredTopic): Message<'Topic'> {
  const { name, labels, retentionMs, storagePolicy, schema } = topic
  return messageOf('Topic', {
    name,
    labels: mapOf(labels),
    messageRetentionDuration: retentionMs === undefined ? undefined : timeOf(retentionMs),
    messageStoragePolicy: storagePolicy && {
      allowedPersistenceRegions: storagePolicy.regions,
      enforceInTransit: storagePolicy.enforceInTransit,
    },
    schemaSettings: schema && {
      schema: boundSchema(store, schema)?.name ?? DELETED_SCHEMA,
      encoding: schema.encoding,
      firstRevisionId: schema.firstRevisionId,
      lastRevisionId: schema.lastRevisionId,
    },
  })
}
