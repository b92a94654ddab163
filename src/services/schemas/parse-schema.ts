import { RecentValues } from '../../base/recent-values.ts'
import type { ParsedSchema } from './formats/format.ts'
import { formatOf } from './formats/formats.ts'
import type { StoredSchema } from './schema.ts'
import { type SchemaSource, sourceOf } from './schema-source.ts'
import type { StoredSchemas } from './stored-schemas.ts'

const MAX_KEPT = 64
const MAX_KEPT_CHARACTERS = 4 * 1024 * 1024

/**
 * Parses a stored schema together with those that it refers to. Throws `InvalidSchema`. It runs in
 * the caller's process and without limits, so it is for commands, never for a service.
 */
export function parseSchema(stored: StoredSchemas, schema: StoredSchema): ParsedSchema {
  return parsed(sourceOf(stored, schema.subject, schema), true)
}

/** Parses schemas and caches the recent ones, since successive jobs mostly use the same schemas. */
export class SchemaParser {
  readonly #kept = new RecentValues<ParsedSchema>(MAX_KEPT, MAX_KEPT_CHARACTERS)

  /** Throws `InvalidSchema`. */
  parse(source: SchemaSource, isLenient: boolean): ParsedSchema {
    const { key, schema, references } = source
    // A strict result also serves a lenient request, since both rules read a valid schema alike.
    const known = this.#kept.get(key) ?? (isLenient ? this.#kept.get(`lenient ${key}`) : undefined)
    if (known !== undefined) return known
    const result = parsed(source, isLenient)
    const characters = references.reduce((sum, each) => sum + each.schema.length, schema.length)
    this.#kept.set(isLenient ? `lenient ${key}` : key, result, characters)
    return result
  }
}

function parsed({ schemaType, schema, references }: SchemaSource, isLenient: boolean) {
  return formatOf(schemaType).parse(schema, references, { isLenient })
}
