/** Routes several tables to one topic, renames their schemas, and adds the table to keys. */
import { NO_DATA, type Schema } from '../data/schema.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { KEY_FIELD_KEYS, LOGICAL_TOPIC_KEYS } from './definitions.ts'
import { makeMatcher, makeRenamer, memoizeByName } from './renaming.ts'
import { basicsOf, type Member, makeAssembler, membersOf, perSchema, TEXT } from './structs.ts'

export function logicalTopicRouter(config: Config): Transform {
  const matches = makeMatcher(config, 'topic.regex')
  const rename = makeRenamer(config, LOGICAL_TOPIC_KEYS)
  const tableOf = config['key.field.regex'] ? makeRenamer(config, KEY_FIELD_KEYS) : String
  const routeOf = memoizeByName((from): Transform => {
    const topic = matches(from) ? rename(from) : ''
    if (topic === '') return (record) => record
    const prefix =
      config['schema.name.adjustment.mode'] === 'avro'
        ? topic.replace(/^\.|[^\w.]/g, '_').replace(/^\d/, '_$&')
        : topic
    const table: Member = [config['key.field.name'] ?? '', { schema: TEXT, value: tableOf(from) }]
    const added = config['key.enforce.uniqueness'] === 'false' ? [] : [table]
    const assemble = makeAssembler((schema) => ({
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
