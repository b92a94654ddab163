import { errorText } from '../../base/error-text.ts'
import { NotYet } from '../../env/until.ts'
import type { Schema, StoredSchema } from '../../services/schemas/schema.ts'
import type { RecordSchema } from '../contract/contract.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { nodesInProcess } from '../view/nodes-in-process.ts'
import type { RecordReader } from '../view/record-reader.ts'
import type { RecordSchemas } from './record-schemas.ts'

/** Reads and registers schemas in the topic of the registry, which need not run. */
export class TopicSchemas {
  readonly #view: ClusterView
  readonly #reader: RecordReader
  /** The schemas that were read last, and the sum of the end offsets then, by the first log. */
  readonly #read = new WeakMap<object, { endOffset: number; schemas: RecordSchemas }>()

  constructor(view: ClusterView, reader: RecordReader) {
    this.#view = view
    this.#reader = reader
  }

  /** Resolves to the registered schemas, or to undefined if their topic has no replica here. */
  async current(): Promise<RecordSchemas | NotYet | undefined> {
    const { image, newest } = this.#view
    const topic = image.topicsByName.get(newest.config.get('ottla.schema.registry.topic'))
    if (topic === undefined) return undefined
    let log: object | undefined
    let endOffset = 0
    for (const partition of topic.partitions.keys()) {
      const source = this.#view.source(topic, partition)
      if (source instanceof NotYet) return source
      log ??= source?.replica.log
      endOffset += source?.replica.log.lastStableOffset(source.endOffset) ?? 0
    }
    if (log === undefined) return undefined
    const known = this.#read.get(log)
    if (known?.endOffset === endOffset) return known.schemas
    const read = await this.#reader.read(topic.name, { isolationLevel: 'read_committed' })
    if (read instanceof NotYet) return read
    const schemas = await schemasIn(read.records)
    this.#read.set(log, { endOffset, schemas })
    return schemas
  }

  /** Returns an encoder for the chosen schema, after registering it if it is new to its subject. */
  async encoder(choice: RecordSchema, usualSubject: string): Promise<(value: unknown) => Buffer> {
    const { subject = usualSubject, schema, version, messageName } = choice
    const known = await this.#loaded()
    if (schema === undefined) return known.encoder(known.version(subject, version), messageName)
    const wanted = schemaOf(schema, choice)
    try {
      const equal = known.equalTo(subject, wanted)
      if (equal !== undefined) return known.encoder(equal, messageName)
      const registered = await this.#register(subject, wanted)
      return (await this.#loaded()).encoder(registered, messageName)
    } catch (cause) {
      const what = `the ${wanted.schemaType} schema for ${subject}`
      throw new Error(`${what} cannot be used: ${errorText(cause)}`, { cause })
    }
  }

  async #loaded(): Promise<RecordSchemas> {
    return (await this.#view.until(undefined, () => this.current())) ?? schemasIn([])
  }

  async #register(subject: string, schema: Schema): Promise<StoredSchema> {
    const { registerSchema } = await import('../../launch/service-host.ts')
    return registerSchema(nodesInProcess(this.#view), subject, schema)
  }
}

async function schemasIn(records: ConstructorParameters<typeof RecordSchemas>[0]) {
  const { RecordSchemas } = await import('./record-schemas.ts')
  return new RecordSchemas(records)
}

function schemaOf(
  given: string | object,
  { type = 'AVRO', references = [] }: RecordSchema,
): Schema {
  return {
    schemaType: type,
    schema: typeof given === 'string' ? given : JSON.stringify(given),
    references: references.map(({ name, subject, version }) => ({ name, subject, version })),
  }
}
