/** Routes several tables to one topic, renames their schemas, and adds the table to keys. */
import { NO_DATA, type Schema } from '../data/schema.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { KEY_FIELD_KEYS, LOGICAL_TOPIC_KEYS } from './definitions.ts'
import { matching, remembering, renaming } from './renaming.ts'
import { assembling, basicsOf, type Member, membersOf, perSchema, TEXT } from './structs.ts'

export function logicalTopicRouter(config: Config): Transform {
  const matches = matching(config, 'topic.regex')
  const rename = renaming(config, LOGICAL_TOPIC_KEYS)
  const tableOf = config['key.field.regex'] ? renaming(config, KEY_FIELD_KEYS) : String
  const routeOf = remembering((from): Transform => {
    const topic = matches(from) ? rename(from) : ''
    if (topic === '') return (record) => record
    const prefix =
      config['schema.name.adjustment.mode'] === 'avro'
        ? topic.replace(/^\.|[^\w.]/g, '_').replace(/^\d/, '_$&')
        : topic
    const table: Member = [config['key.field.name'] ?? '', { schema: TEXT, value: tableOf(from) }]
    const added = config['key.enforce.uniqueness'] === 'false' ? [] : [table]
    const assemble = assembling((schema) => ({
      ...basicsOf(schema),
      isOptional: schema.isOptional,
      name: `${prefix}.Key`,
    }))
    const envelopeOf = perSchema((schema) => renamedEnvelope(schema, prefix))
    return (record) => {
      const { key, value } = record
      return {
        ...record,
        topic,
        key: key.value === null ? NO_DATA : assemble(key, [...membersOf(key, config), ...added]),
        value: value.schema && value.value ? { ...value, schema: envelopeOf(value.schema) } : value,
      }
    }
  })
  return (record) => routeOf(record.topic)(record)
}

function renamedEnvelope(envelope: Schema, prefix: string): Schema {
  if (envelope.type !== 'struct' || !envelope.name?.endsWith('.Envelope')) return envelope
  const rowOf = perSchema((schema): Schema => ({ ...schema, name: `${prefix}.Value` }))
  const fields = envelope.fields.map(({ name, schema }) => ({
    name,
    schema: name === 'before' || name === 'after' ? rowOf(schema) : schema,
  }))
  return { ...envelope, name: `${prefix}.Envelope`, fields }
}
