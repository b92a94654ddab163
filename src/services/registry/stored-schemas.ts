import { createHash } from 'node:crypto'
import { getOrMake } from '../../base/get-or-make.ts'
import { type Contract, hashedTexts, isSameContract, metadataIn, ruleSetIn } from './contract.ts'
import { type Reference, SCHEMA_TYPES, type SchemaType } from './formats/format.ts'
import { protoTokens } from './formats/proto-text.ts'
import { isObject, type Json, type JsonObject, parsedJson } from './json.ts'
import { RegistryError } from './registry-error.ts'
import type { KeyAndValue, SchemaState } from './schema-log.ts'
import { changedSettings, type Settings } from './settings.ts'

export const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const
export type Mode = (typeof MODES)[number]

export interface Schema extends Contract {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly Reference[]
}

/** One version of a subject. */
export interface StoredSchema extends Schema {
  readonly subject: string
  readonly version: number
  readonly id: number
  /**
   * The same in every registry, for clients that write it into headers of records instead of the
   * id.
   */
  readonly guid: string
  /** Soft-deleted: hidden, but its id can still be looked up. */
  readonly deleted: boolean
}

/** The subject that stands for all others in settings. */
export const ALL = ''

/** The content of the topic `_schemas`, in the record format of Confluent's Schema Registry. */
export class StoredSchemas implements SchemaState {
  readonly #subjects = new Map<string, Map<number, StoredSchema>>()
  readonly #byId = new Map<number, Set<StoredSchema>>()
  readonly #byGuid = new Map<string, Set<StoredSchema>>()
  readonly #byContent = new Map<string, Set<StoredSchema>>()
  readonly #settings = new Map<string, Settings>()
  readonly #modes = new Map<string, Mode>()
  #highestId = 0

  get subjects(): readonly string[] {
    return [...this.#subjects.keys()].sort()
  }

  /** All versions of all subjects, also deleted ones, in no particular order. */
  get all(): readonly StoredSchema[] {
    return [...this.#byId.values()].flatMap((places) => [...places])
  }

  get highestId(): number {
    return this.#highestId
  }

  /** All versions, also deleted ones, in ascending order. */
  versionsOf(subject: string): readonly StoredSchema[] {
    const versions = [...(this.#subjects.get(subject)?.values() ?? [])]
    return versions.sort((left, right) => left.version - right.version)
  }

  /** Every place where a schema with this id is registered. */
  withId(id: number): readonly StoredSchema[] {
    return [...(this.#byId.get(id) ?? [])]
  }

  withGuid(guid: string): readonly StoredSchema[] {
    return [...(this.#byGuid.get(guid) ?? [])]
  }

  /** An equal schema in any subject. */
  equalTo(schema: Schema): StoredSchema | undefined {
    const equal = this.#byContent.get(contentHashOf(schema)) ?? []
    return [...equal].find((each) => isSame(each, schema))
  }

  settingsOf(subject: string): Settings | undefined {
    return this.#settings.get(subject)
  }

  modeOf(subject: string): Mode | undefined {
    return this.#modes.get(subject)
  }

  clear(): void {
    const indexes = [this.#byId, this.#byGuid, this.#byContent]
    for (const map of [this.#subjects, ...indexes, this.#settings, this.#modes]) map.clear()
    this.#highestId = 0
  }

  /** Ignores what is not understood: later versions of Confluent's registry store more. */
  apply({ key, value }: KeyAndValue): void {
    const about = parsedJson(key)
    if (!isObject(about)) return
    const subject = typeof about['subject'] === 'string' ? about['subject'] : ALL
    const content = value === null ? undefined : parsedJson(value)
    const fields = isObject(content) ? content : undefined
    switch (about['keytype']) {
      case 'SCHEMA':
        this.#remove(subject, Number(about['version']))
        if (fields !== undefined) this.#add(subject, Number(about['version']), fields)
        break
      case 'DELETE_SUBJECT':
        this.#deleteUpTo(subject, Number(fields?.['version'] ?? 0))
        break
      case 'CONFIG':
        put(this.#settings, subject, fields && understood(() => changedSettings({}, fields)))
        break
      case 'MODE':
        put(this.#modes, subject, oneOf(MODES, fields?.['mode']))
        break
    }
  }

  #add(subject: string, version: number, fields: JsonObject): void {
    const { id, schema } = fields
    if (typeof id !== 'number' || typeof schema !== 'string') return
    const content = {
      schema,
      references: referencesIn(fields['references']) ?? [],
      metadata: understood(() => metadataIn(fields['metadata'])),
      ruleSet: understood(() => ruleSetIn(fields['ruleSet'])),
    }
    const stored: StoredSchema = {
      subject,
      version,
      id,
      guid: guidOf(content),
      schemaType: oneOf(SCHEMA_TYPES, fields['schemaType']) ?? 'AVRO',
      ...content,
      deleted: fields['deleted'] === true,
    }
    getOrMake(this.#subjects, subject, () => new Map()).set(version, stored)
    addTo(this.#byId, id, stored)
    addTo(this.#byGuid, stored.guid, stored)
    addTo(this.#byContent, contentHashOf(stored), stored)
    this.#highestId = Math.max(this.#highestId, id)
  }

  #remove(subject: string, version: number): void {
    const versions = this.#subjects.get(subject)
    const stored = versions?.get(version)
    if (versions === undefined || stored === undefined) return
    versions.delete(version)
    if (versions.size === 0) this.#subjects.delete(subject)
    removeFrom(this.#byId, stored.id, stored)
    removeFrom(this.#byGuid, stored.guid, stored)
    removeFrom(this.#byContent, contentHashOf(stored), stored)
  }

  #deleteUpTo(subject: string, last: number): void {
    for (const stored of this.versionsOf(subject)) {
      if (stored.version > last) continue
      this.#remove(subject, stored.version)
      this.#add(subject, stored.version, { ...fieldsOf(stored), deleted: true })
    }
  }
}

/** A hash of the schema as a UUID, computed as Confluent's registry does. */
export function guidOf({ schema, references, ...contract }: Omit<Schema, 'schemaType'>): string {
  const hash = createHash('md5').update(schema)
  for (const { name, subject, version } of references) {
    const number = Buffer.alloc(4)
    number.writeInt32BE(version)
    hash.update(name).update(subject).update(number)
  }
  for (const text of hashedTexts(contract)) hash.update(text)
  return hash.digest('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

export function isSame(left: Schema, right: Schema): boolean {
  return (
    left.schemaType === right.schemaType &&
    contentOf(left) === contentOf(right) &&
    JSON.stringify(left.references) === JSON.stringify(right.references) &&
    isSameContract(left, right)
  )
}

const protoHashes = new WeakMap<Schema, string>()

/**
 * Equal for equal schemas. Those of Protobuf are stored with their comments, which do not
 * distinguish them.
 */
function contentOf(schema: Schema): string {
  if (schema.schemaType !== 'PROTOBUF') return schema.schema
  const known = protoHashes.get(schema)
  if (known !== undefined) return known
  const hash = createHash('sha256').update(protoTokens(schema.schema)).digest('base64')
  protoHashes.set(schema, hash)
  return hash
}

function contentHashOf(schema: Schema): string {
  return guidOf({ ...schema, schema: contentOf(schema) })
}

export function schemaRecord(stored: StoredSchema): KeyAndValue {
  return { key: schemaKey(stored), value: JSON.stringify(fieldsOf(stored)) }
}

export function schemaTombstone(stored: StoredSchema): KeyAndValue {
  return { key: schemaKey(stored), value: null }
}

export function settingsRecord(subject: string, settings: Settings | undefined): KeyAndValue {
  const value = settings === undefined ? null : JSON.stringify(settings)
  return { key: settingKey('CONFIG', subject), value }
}

export function modeRecord(subject: string, mode: Mode | undefined): KeyAndValue {
  const value = mode === undefined ? null : JSON.stringify({ mode })
  return { key: settingKey('MODE', subject), value }
}

/** Undefined if the value is not a list of references. */
export function referencesIn(value: Json | undefined): readonly Reference[] | undefined {
  if (value === undefined || value === null) return []
  if (!Array.isArray(value)) return undefined
  const references: Reference[] = []
  for (const each of value) {
    if (!isObject(each)) return undefined
    const { name, subject, version } = each
    if (typeof name !== 'string' || typeof subject !== 'string') return undefined
    if (typeof version !== 'number' || version !== (version | 0)) return undefined
    references.push({ name, subject, version })
  }
  return references
}

/** Undefined if the value is none of these names, whatever its case. */
export function oneOf<Name extends string>(
  names: readonly Name[],
  value: Json | undefined,
): Name | undefined {
  return names.find((name) => name === String(value).toUpperCase())
}

/** Confluent's registry compares keys as bytes, so the order of the fields matters. */
function schemaKey({ subject, version }: StoredSchema): string {
  return JSON.stringify({ keytype: 'SCHEMA', subject, version, magic: 1 })
}

function settingKey(keytype: 'CONFIG' | 'MODE', subject: string): string {
  return JSON.stringify({ keytype, subject: subject === ALL ? null : subject, magic: 0 })
}

function fieldsOf(stored: StoredSchema): JsonObject {
  const { subject, version, id, schemaType, references, metadata, ruleSet, schema, deleted } =
    stored
  return {
    subject,
    version,
    id,
    ...(schemaType === 'AVRO' ? {} : { schemaType }),
    ...(references.length === 0 ? {} : { references: references.map((each) => ({ ...each })) }),
    ...(metadata === undefined ? {} : { metadata }),
    ...(ruleSet === undefined ? {} : { ruleSet }),
    schema,
    deleted,
  }
}

/** Undefined for what a later version of Confluent's registry may have stored. */
function understood<Value>(read: () => Value): Value | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof RegistryError) return undefined
    throw error
  }
}

function addTo<Key>(map: Map<Key, Set<StoredSchema>>, key: Key, stored: StoredSchema): void {
  getOrMake(map, key, () => new Set()).add(stored)
}

function removeFrom<Key>(map: Map<Key, Set<StoredSchema>>, key: Key, stored: StoredSchema): void {
  const places = map.get(key)
  places?.delete(stored)
  if (places?.size === 0) map.delete(key)
}

function put<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key)
  else map.set(key, value)
}
