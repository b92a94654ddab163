import { inChunks } from '../../../base/in-chunks.ts'
import type { Json, JsonObject } from '../../../base/json/json.ts'
import { didYouMean } from '../../../base/nearest.ts'
import { type Reference, SCHEMA_TYPES } from '../../../services/schemas/formats/format.ts'
import { RegistryError, RegistryErrorCode } from '../../../services/schemas/registry-error.ts'
import type { Schema, VersionName } from '../../../services/schemas/schema.ts'
import { oneOf, referencesIn } from '../../../services/schemas/schema-records.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { RegistryCall, RegistryConnection } from './registry-call.ts'

export type SchemaText = Pick<Schema, 'schemaType' | 'schema' | 'references'>

export interface Version extends SchemaText {
  readonly subject: string
  readonly version: number
  readonly id: number
}

const { SUBJECT_NOT_FOUND, VERSION_NOT_FOUND, SCHEMA_NOT_FOUND } = RegistryErrorCode
const { SUBJECT_SOFT_DELETED, VERSION_SOFT_DELETED, SUBJECT_HAS_NO_CONFIG } = RegistryErrorCode
const NO_ROUTE = 404
const CALLS_AT_ONCE = 8

/** The operations of `ottla schema`. They reject with `RegistryError` or `ToolFailure`. */
export class RegistryClient {
  readonly #connection: RegistryConnection

  constructor(connection: RegistryConnection) {
    this.#connection = connection
  }

  async subjects(deleted = false): Promise<string[]> {
    return listOf(await this.#get('/subjects', {}, { deleted }))
      .map(String)
      .sort()
  }

  /** Returns each subject's latest version. Subjects that `/schemas` omits are read one by one. */
  async latestOf(subjects: readonly string[], deleted: boolean): Promise<Version[]> {
    const query = { latestOnly: true, subjectPrefix: ':*:', deleted }
    const listed = await unless([NO_ROUTE], this.#get('/schemas', {}, query))
    const known = new Map(
      listOf(listed ?? [])
        .map(versionOf)
        .map((each) => [each.subject, each]),
    )
    return some(subjects, async (it) => known.get(it) ?? this.version(it, 'latest', deleted))
  }

  async numbersOf(subject: string, deleted = false): Promise<number[]> {
    const numbers = await this.#get('/subjects/:subject/versions', { subject }, { deleted })
    return listOf(numbers).map(Number)
  }

  async versions(subject: string, deleted: boolean): Promise<Version[]> {
    return some(await this.numbersOf(subject, deleted), (it) => this.version(subject, it, deleted))
  }

  async version(subject: string, which: VersionName, deleted = false): Promise<Version> {
    const path = { subject, version: String(which) }
    return versionOf(await this.#get('/subjects/:subject/versions/:version', path, { deleted }))
  }

  async withId(id: number): Promise<SchemaText> {
    return textOf(await this.#get('/schemas/ids/:id', { id: String(id) }))
  }

  /** Finds the subject's version with this schema. Resolves to undefined if there is none. */
  async lookUp(subject: string, schema: SchemaText, normalize: boolean) {
    const call = this.#post('/subjects/:subject', { subject }, schema, { normalize })
    const found = await unless([SUBJECT_NOT_FOUND, SCHEMA_NOT_FOUND], call)
    return found === undefined ? undefined : versionOf(found)
  }

  async register(subject: string, schema: SchemaText, normalize: boolean): Promise<Version> {
    const answer = await this.#post('/subjects/:subject/versions', { subject }, schema, {
      normalize,
    })
    // Older registries answer with nothing but the id.
    if (objectOf(answer)['version'] !== undefined) return { ...versionOf(answer), subject }
    return (await this.lookUp(subject, schema, normalize)) ?? this.version(subject, 'latest')
  }

  /** Resolves to the reasons why the schema is incompatible with the subject, or with `against`. */
  async problems(subject: string, schema: SchemaText, normalize: boolean, against?: VersionName) {
    const route = `/compatibility/subjects/:subject/versions${against ? '/:version' : ''}`
    const path = against ? { subject, version: String(against) } : { subject }
    const call = this.#post(route, path, schema, { normalize, verbose: true })
    const answer = await unless(against ? [] : [SUBJECT_NOT_FOUND], call)
    if (answer === undefined || objectOf(answer)['is_compatible'] === true) return []
    const messages = listOf(objectOf(answer)['messages'] ?? []).map(String)
    return messages.length > 0 ? messages : ['the registry gives no reason']
  }

  /** Returns the compatibility level in force for a subject, or else the global one. */
  async level(subject: string | undefined): Promise<{ level: string; isInherited: boolean }> {
    const read = async (defaultToGlobal: boolean) => {
      const call = this.#get(configRoute(subject), subject === undefined ? {} : { subject }, {
        defaultToGlobal,
      })
      const settings = await unless([SUBJECT_HAS_NO_CONFIG, SUBJECT_NOT_FOUND], call)
      return objectOf(settings ?? {})['compatibilityLevel']
    }
    const own = await read(false)
    return { level: String(own ?? (await read(true)) ?? 'unknown'), isInherited: own === undefined }
  }

  /** Sets the compatibility level. An undefined level restores the inherited one. */
  async setLevel(subject: string | undefined, level: string | undefined): Promise<void> {
    const place = { route: configRoute(subject), path: subject === undefined ? {} : { subject } }
    const call: RegistryCall =
      level === undefined
        ? { method: 'DELETE', ...place }
        : { method: 'PUT', body: { compatibility: level }, ...place }
    await unless(level === undefined ? [SUBJECT_NOT_FOUND] : [], this.#connection.call(call))
  }

  /** Resolves to the deleted versions. The API requires a soft delete before a permanent one. */
  async delete(subject: string, which: VersionName | undefined, permanent: boolean) {
    const number = which === 'latest' ? (await this.version(subject, which)).version : which
    const remove = async (query: Flags) => {
      const answer = await this.#connection.call({
        method: 'DELETE',
        route: `/subjects/:subject${number === undefined ? '' : '/versions/:version'}`,
        path: number === undefined ? { subject } : { subject, version: String(number) },
        query: queryOf(query),
      })
      return [answer].flat().map(Number)
    }
    if (!permanent) return remove({})
    const gone = [SUBJECT_SOFT_DELETED, VERSION_SOFT_DELETED, SUBJECT_NOT_FOUND, VERSION_NOT_FOUND]
    await unless(gone, remove({}))
    return remove({ permanent })
  }

  /** Returns `; did you mean SUBJECT?`, or nothing. */
  async hintFor(subject: string): Promise<string> {
    const subjects = await this.subjects()
    const usual = `${subject}-value`
    return subjects.includes(usual) ? `; did you mean ${usual}?` : didYouMean(subject, subjects)
  }

  #get(route: string, path: Record<string, string>, query: Flags = {}): Promise<unknown> {
    return this.#connection.call({ method: 'GET', route, path, query: queryOf(query) })
  }

  #post(route: string, path: Record<string, string>, text: SchemaText, query: Flags) {
    const { schemaType, schema } = text
    const body = { schemaType, schema, references: text.references.map((each) => ({ ...each })) }
    return this.#connection.call({ method: 'POST', route, path, body, query: queryOf(query) })
  }
}

type Flags = Readonly<Record<string, string | boolean>>

function queryOf(flags: Flags): Record<string, string> {
  const given = Object.entries(flags).filter(([, value]) => value !== false)
  return Object.fromEntries(given.map(([name, value]) => [name, String(value)]))
}

function configRoute(subject: string | undefined): string {
  return subject === undefined ? '/config' : '/config/:subject'
}

/** Resolves to undefined if the registry refuses with one of these codes. */
export async function unless<Value>(codes: readonly number[], call: Promise<Value>) {
  try {
    return await call
  } catch (error) {
    if (error instanceof RegistryError && codes.includes(error.code)) return undefined
    throw error
  }
}

/** Reads a version for each key, with at most `CALLS_AT_ONCE` calls at a time. */
async function some<Key>(keys: readonly Key[], read: (key: Key) => Promise<Version>) {
  const versions: Version[] = []
  for (const chunk of inChunks(keys, CALLS_AT_ONCE)) {
    versions.push(...(await Promise.all(chunk.map(read))))
  }
  return versions
}

function unexpected(): never {
  throw new ToolFailure('the answer is not that of a Schema Registry; is the address right?')
}

function listOf(answer: unknown): readonly Json[] {
  return Array.isArray(answer) ? answer : unexpected()
}

function objectOf(answer: unknown): JsonObject {
  // The cast is safe, since every answer is JSON.
  return typeof answer === 'object' && answer !== null ? (answer as JsonObject) : unexpected()
}

function textOf(answer: unknown): SchemaText {
  const { schema, schemaType, references } = objectOf(answer)
  const listed: readonly Reference[] = referencesIn(references) ?? []
  return {
    schemaType: oneOf(SCHEMA_TYPES, schemaType ?? 'AVRO') ?? unexpected(),
    schema: typeof schema === 'string' ? schema : unexpected(),
    references: listed,
  }
}

function versionOf(answer: unknown): Version {
  const { subject, version, id } = objectOf(answer)
  return { subject: String(subject), version: Number(version), id: Number(id), ...textOf(answer) }
}
