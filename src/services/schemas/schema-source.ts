import {
  InvalidSchema,
  type Reference,
  type ReferencedSchema,
  type SchemaType,
} from './formats/format.ts'
import { hashOf, type Schema } from './schema.ts'
import type { StoredSchemas } from './stored-schemas.ts'

/** All that a parser needs, as plain data. */
export interface SchemaSource {
  /** A hash of the type, the text and all referenced schemas, for use as a cache key. */
  readonly key: string
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly ReferencedSchema[]
}

const MAX_REFERENCES = 1_000
/** Referenced schemas are copied to a worker. This much blocks the event loop for milliseconds. */
const MAX_REFERENCED_CHARACTERS = 16 * 1024 * 1024

const textHashes = new WeakMap<Schema, string>()

/**
 * Finds all that a schema of this subject refers to, also deleted schemas: each once, and after
 * those that it refers to itself. Throws `InvalidSchema`.
 */
export function sourceOf(stored: StoredSchemas, subject: string, schema: Schema): SchemaSource {
  const references: ReferencedSchema[] = []
  const parts = [schema.schemaType, textHashOf(schema)]
  const visited = new Set<string>()
  let characters = 0
  const visit = (parent: string, reference: Reference) => {
    const { name, version } = reference
    if (visited.has(name)) return
    visited.add(name)
    if (visited.size > MAX_REFERENCES) {
      throw new InvalidSchema(`it refers to more than ${MAX_REFERENCES} schemas`)
    }
    const other = stored.referenced(parent, reference)
    if (other === undefined) {
      const place = `${stored.referencedSubject(parent, reference.subject)} ${version}`
      throw new InvalidSchema(`there is no schema for the reference ${name} (${place})`)
    }
    characters += other.schema.length
    if (characters > MAX_REFERENCED_CHARACTERS) {
      const limit = `${MAX_REFERENCED_CHARACTERS} characters`
      throw new InvalidSchema(`the schemas that it refers to have more than ${limit} in all`)
    }
    for (const each of other.references) visit(other.subject, each)
    references.push({ name, schema: other.schema })
    parts.push(name, textHashOf(other))
  }
  for (const each of schema.references) visit(subject, each)
  const key = hashOf(JSON.stringify(parts))
  return { key, schemaType: schema.schemaType, schema: schema.schema, references }
}

function textHashOf(schema: Schema): string {
  return textHashes.getOrInsertComputed(schema, () => hashOf(schema.schema))
}
