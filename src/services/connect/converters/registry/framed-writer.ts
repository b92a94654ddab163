/** Shared code of the converters that write Confluent's wire format. */
import { keepNewest } from '../../../../base/keep-newest.ts'
import type { Schema, Value } from '../../data/schema.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { Config } from '../../plugins/definition.ts'
import type { Converter } from '../../plugins/task.ts'
import type { RegistryClient } from './registry-client.ts'

export type Encode = (value: Value) => Buffer

interface Format {
  readonly name: string
  recordName(schema: Schema): string
  /** Called once for each schema and topic. */
  encoderOf(subject: string, schema: Schema): Promise<Encode>
}

const MAX_TOPICS = 10_000

export function framedWriter(
  registry: RegistryClient,
  config: Config,
  isKey: boolean,
  format: Format,
): Converter['toBytes'] {
  const part = isKey ? 'key' : 'value'
  let encoders = new WeakMap<Schema, Map<string, Encode | Promise<Encode>>>()
  // After a loss, each schema is registered again. If that fails, one whose id is free keeps it.
  let kept = new WeakMap<Schema, Map<string, Encode>>()
  registry.onLoss((_, loss) => {
    encoders = new WeakMap()
    if (loss === 'replaced') kept = new WeakMap()
  })
  const encoderOf = async (topic: string, schema: Schema) => {
    const key = `${part}.subject.name.strategy`
    const strategy = config[key]?.split('.').at(-1) ?? 'TopicNameStrategy'
    if (strategy === 'TopicNameStrategy') return format.encoderOf(`${topic}-${part}`, schema)
    if (!/^(Topic)?RecordNameStrategy$/.test(strategy))
      throw new ConnectError(
        `${key} must be TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy`,
      )
    if (schema.type !== 'struct') {
      throw new ConnectError(
        `${strategy} needs a record, but the ${part} is ${schema.type}: see ${key}`,
      )
    }
    const name = format.recordName(schema)
    return format.encoderOf(strategy === 'RecordNameStrategy' ? name : `${topic}-${name}`, schema)
  }
  return (topic, { schema, value }) => {
    if (value === null) return null
    if (schema === null) {
      throw new DataError(`${format.name} needs a schema: set ${part}.converter to JsonConverter`)
    }
    const ofTopics = encoders.getOrInsertComputed(schema, () => new Map())
    let known = ofTopics.get(topic)
    if (typeof known === 'function') return known(value)
    if (known === undefined) {
      const keptOfTopics = kept.getOrInsertComputed(schema, () => new Map<string, Encode>())
      known = encoderOf(topic, schema).catch(
        (error: unknown) => kept.get(schema)?.get(topic) ?? Promise.reject(error),
      )
      keepNewest(ofTopics.set(topic, known), MAX_TOPICS)
      known.then(
        (encode) => {
          ofTopics.set(topic, encode)
          keepNewest(keptOfTopics.set(topic, encode), MAX_TOPICS)
        },
        () => ofTopics.delete(topic),
      )
    }
    return known.then((encode) => encode(value))
  }
}

/** Registers the schema or looks it up, as the config says. The default type is Avro. */
export async function registeredId(
  registry: RegistryClient,
  config: Config,
  subject: string,
  text: string,
  schemaType?: string,
): Promise<number> {
  const registers = config['auto.register.schemas'] !== 'false'
  const normalizes = config['normalize.schemas'] === 'true'
  const id = await registry.idOf(subject, text, { registers, normalizes }, schemaType)
  if (id !== undefined) return id
  throw new ConnectError(
    `the subject ${subject} lacks the schema of the records. Register it, or set ${registry.setting}.auto.register.schemas=true. The schema: ${text.slice(0, 4_000)}`,
  )
}
