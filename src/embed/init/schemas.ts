import type { KafkaClient } from '../../client/kafka-client.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { withRegistration } from '../../launch/register-schema.ts'
import { encodingNamed } from '../../services/input/encoding.ts'
import { schemaText, typeNamed, typeOf } from '../../services/input/schema-text.ts'
import type {
  ParsedSchema,
  ReferencedSchema,
  SchemaType,
} from '../../services/schemas/formats/format.ts'
import { formatOf } from '../../services/schemas/formats/formats.ts'
import type { StoredSchema } from '../../services/schemas/schema.ts'
import type { Entry, SchemaFields } from './fields.ts'
import { failingAt } from './init-error.ts'
import type { ReadFiles } from './read-files.ts'

export interface DeclaredSchema {
  readonly place: string
  readonly subject: string
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly { readonly name: string; readonly target: DeclaredSchema }[]
  /** All schemas that this one uses, each after those that it uses itself. */
  readonly used: readonly ReferencedSchema[]
  readonly parsed: ParsedSchema
}

export type Registered = ReadonlyMap<DeclaredSchema, StoredSchema>

/** Reads and parses a schema, which may refer to the `earlier` ones of its file. */
export async function readSchema(
  { fields, place, file }: Entry<SchemaFields>,
  earlier: readonly DeclaredSchema[],
  files: ReadFiles,
): Promise<DeclaredSchema> {
  const { subject, schema: inline, type, encoding } = fields
  if ((file === undefined) === (inline === undefined)) {
    throw new Error('a schema needs either the key file or the key schema')
  }
  if (file === undefined && encoding !== undefined) throw new Error('encoding needs a file')
  const schema = file
    ? await schemaText(
        file.name,
        () => files.chunksOf(file.path),
        encoding && encodingNamed(encoding),
      )
    : (inline ?? '')
  const name = file?.name ?? `the schema of ${subject}`
  const schemaType = type === undefined ? typeOf(name, schema) : typeNamed(type)
  const references = (fields.references ?? []).map(({ name, subject, version }) => {
    const versions = earlier.filter((each) => each.subject === subject)
    const target = versions[(version ?? versions.length) - 1]
    if (target !== undefined) return { name, target }
    const wanted = version === undefined ? subject : `version ${version} of ${subject}`
    throw new Error(`the reference ${name} needs ${wanted} further up in schemas`)
  })
  const all = references.flatMap(({ name, target }) => [
    ...target.used,
    { name, schema: target.schema },
  ])
  const used = [...new Map(all.map((each) => [each.name, each])).values()]
  const parsed = await failingAt(`${place}: ${name} is not valid ${schemaType}`, () => {
    const result = formatOf(schemaType).parse(schema, used)
    if (result.missing !== undefined) throw new Error(result.missing)
    return result
  })
  return { place, subject, schemaType, schema, references, used, parsed }
}

/** Registers, in their order, the schemas that their subjects do not have yet. */
export function registerAll(
  client: KafkaClient,
  config: BrokerConfig,
  schemas: readonly DeclaredSchema[],
): Promise<Registered> {
  return withRegistration(client, config, async (register) => {
    const registered = new Map<DeclaredSchema, StoredSchema>()
    for (const declared of schemas) {
      const { place, subject, schemaType, schema } = declared
      const references = declared.references.map(({ name, target }) => {
        return { name, subject: target.subject, version: registered.get(target)?.version ?? -1 }
      })
      const stored = await failingAt(`${place}: cannot register the schema of ${subject}`, () =>
        register(subject, { schemaType, schema, references }),
      )
      registered.set(declared, stored)
    }
    return registered
  })
}
