import { keepNewest } from '../../base/keep-newest.ts'
import {
  InvalidSchema,
  type ParsedSchema,
  type Reference,
  type ReferencedSchema,
} from './formats/format.ts'
import { formatOf } from './formats/formats.ts'
import type { Schema, StoredSchemas } from './stored-schemas.ts'

const MAX_REFERENCES = 200
const MAX_KEPT = 8

/**
 * Parses a schema together with those that it refers to, also deleted ones. Throws `InvalidSchema`.
 */
export function parseSchema(stored: StoredSchemas, schema: Schema): ParsedSchema {
  return formatOf(schema.schemaType).parse(schema.schema, resolved(stored, schema.references))
}

/**
 * Keeps the last schemas that it has parsed. A registration looks at the same ones several times,
 * and again if another registry was faster; large ones block the event loop for 100 ms each time.
 */
export class SchemaParser {
  readonly #stored: StoredSchemas
  readonly #parsed = new Map<string, ParsedSchema>()

  constructor(stored: StoredSchemas) {
    this.#stored = stored
  }

  /** Throws `InvalidSchema`. */
  parse({ schemaType, schema, references }: Schema): ParsedSchema {
    const others = resolved(this.#stored, references)
    const key = JSON.stringify([schemaType, schema, others])
    const parsed = this.#parsed.get(key) ?? formatOf(schemaType).parse(schema, others)
    this.#parsed.delete(key)
    this.#parsed.set(key, parsed)
    keepNewest(this.#parsed, MAX_KEPT)
    return parsed
  }
}

/**
 * Finds all schemas that these references lead to, each once, and after those that it refers to
 * itself.
 */
function resolved(
  stored: StoredSchemas,
  references: readonly Reference[],
): readonly ReferencedSchema[] {
  const found: ReferencedSchema[] = []
  const visited = new Set<string>()
  const visit = ({ name, subject, version }: Reference) => {
    if (visited.has(name)) return
    visited.add(name)
    if (visited.size > MAX_REFERENCES) {
      throw new InvalidSchema(`it refers to more than ${MAX_REFERENCES} schemas`)
    }
    const other = stored.versionsOf(subject).find((each) => each.version === version)
    if (other === undefined) {
      throw new InvalidSchema(
        `there is no schema for the reference ${name} (${subject} ${version})`,
      )
    }
    for (const each of other.references) visit(each)
    found.push({ name, schema: other.schema })
  }
  for (const each of references) visit(each)
  return found
}
