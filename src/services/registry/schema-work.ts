import { RecentValues } from '../../base/recent-values.ts'
import { InvalidSchema } from '../schemas/formats/format.ts'
import type { CompatibilityLevel } from '../schemas/levels.ts'
import { invalidSchema, RegistryError, RegistryErrorCode } from '../schemas/registry-error.ts'
import { isDescriptor, type Schema, type StoredSchema } from '../schemas/schema.ts'
import type { Description } from '../schemas/schema-jobs.ts'
import { sourceOf } from '../schemas/schema-source.ts'
import { refusal, type SchemaWorkers } from '../schemas/schema-workers.ts'
import type { StoredSchemas } from '../schemas/stored-schemas.ts'

export interface WorkOptions {
  /** Callers with the same name share a place in the queue for the workers. */
  readonly client: string
  /** Whether schemas that are only written differently are the same. */
  readonly normalize: boolean
}

const MAX_KEPT = 2_000
const MAX_KEPT_CHARACTERS = 8 * 1024 * 1024

/**
 * Parses, compares and converts schemas in the workers, and caches the results that clients need
 * again and again. All methods reject with `RegistryError`.
 */
export class SchemaWork {
  readonly #stored: StoredSchemas
  readonly #workers: Pick<SchemaWorkers, 'run'>
  readonly #descriptions = new RecentValues<Description>(MAX_KEPT, MAX_KEPT_CHARACTERS)
  readonly #conversions = new RecentValues<string>(MAX_KEPT, MAX_KEPT_CHARACTERS)

  constructor(stored: StoredSchemas, workers: Pick<SchemaWorkers, 'run'>) {
    this.#stored = stored
    this.#workers = workers
  }

  async describe(subject: string, schema: Schema, options: WorkOptions): Promise<Description> {
    if (schema.schema === '') {
      throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, 'Empty schema')
    }
    const { client, normalize: isNormalizing } = options
    try {
      const source = sourceOf(this.#stored, subject, schema)
      const key = `${isNormalizing} ${source.key}`
      const found =
        this.#descriptions.get(key) ??
        (await this.#workers.run('describe', { source, isNormalizing }, client))
      this.#descriptions.set(key, found, found.text.length)
      return found
    } catch (error) {
      if (error instanceof InvalidSchema) throw invalidSchema(schema.schemaType, error.message)
      throw refusal(error, 'Parsing the schema')
    }
  }

  /** Resolves to the reasons why a valid schema may not follow this version. */
  async problems(
    schema: Schema,
    old: StoredSchema,
    level: CompatibilityLevel,
    client: string,
  ): Promise<readonly string[]> {
    try {
      const source = sourceOf(this.#stored, old.subject, schema)
      const earlier = sourceOf(this.#stored, old.subject, old)
      return await this.#workers.run('compare', { source, earlier, level }, client)
    } catch (error) {
      throw refusal(error, `Comparing the schema with ${placeOf(old)}`)
    }
  }

  /** Returns a Protobuf schema as text or as a serialized descriptor, and others unchanged. */
  async formatted(
    stored: StoredSchema,
    isSerialized: boolean,
    client: string,
  ): Promise<StoredSchema> {
    if (stored.schemaType !== 'PROTOBUF' || isDescriptor(stored) === isSerialized) return stored
    try {
      const source = sourceOf(this.#stored, stored.subject, stored)
      const schema =
        this.#conversions.get(source.key) ??
        (await this.#workers.run('convert', { source, isSerialized }, client))
      this.#conversions.set(source.key, schema, schema.length)
      return { ...stored, schema }
    } catch (error) {
      throw refusal(error, `Converting ${placeOf(stored)}`)
    }
  }
}

function placeOf({ subject, version }: StoredSchema): string {
  return `version ${version} of subject '${subject}'`
}
