import type { Clock } from '../../env/env.ts'
import { othersTurn } from '../../env/pause.ts'
import { type Contract, mergedContracts, numbered, propertyOf } from './contract.ts'
import { InvalidSchema, type ParsedSchema, type Reference } from './formats/format.ts'
import type { JsonObject } from './json.ts'
import { type CompatibilityLevel, comparedAt, incompatibilities } from './levels.ts'
import { SchemaParser } from './parse-schema.ts'
import {
  RegistryError,
  RegistryErrorCode,
  schemaNotFound,
  subjectNotFound,
  versionNotFound,
} from './registry-error.ts'
import type { KeyAndValue, SchemaLog } from './schema-log.ts'
import { changedSettings, type Settings, settingsInForce } from './settings.ts'
import {
  ALL,
  guidOf,
  isSame,
  type Mode,
  modeRecord,
  type Schema,
  type StoredSchema,
  type StoredSchemas,
  schemaRecord,
  schemaTombstone,
  settingsRecord,
} from './stored-schemas.ts'

export interface RegistryOptions {
  readonly clock: Clock
  readonly log: SchemaLog
  /** What the log contains. */
  readonly stored: StoredSchemas
  /** In force as long as the log has none. */
  readonly defaultLevel: CompatibilityLevel
  readonly isModeMutable: boolean
}

/** A version number, or the latest that is not deleted. */
export type VersionName = number | 'latest'

export interface NewSchema extends Schema {
  /** Set to import a schema from another registry, which requires the mode IMPORT. */
  readonly id?: number | undefined
  readonly version?: number | undefined
}

export interface Writing {
  /** Whether schemas that are only written differently are the same. */
  readonly normalize?: boolean
}

const MAX_SUBJECT = 1_024

/**
 * The rules of the registry. Reads see everything that was stored before they began. All methods
 * reject with `RegistryError` if the client is to blame, and with a `Refusal` or a `NetworkError`
 * if the cluster is.
 */
export class Registry {
  readonly #clock: Clock
  readonly #log: SchemaLog
  readonly #stored: StoredSchemas
  readonly #parser: SchemaParser
  readonly #defaultLevel: CompatibilityLevel
  readonly #isModeMutable: boolean

  constructor({ clock, log, stored, defaultLevel, isModeMutable }: RegistryOptions) {
    this.#defaultLevel = defaultLevel
    this.#isModeMutable = isModeMutable
    this.#clock = clock
    this.#log = log
    this.#stored = stored
    this.#parser = new SchemaParser(stored)
  }

  async subjects(withDeleted: boolean): Promise<readonly string[]> {
    await this.#log.catchUp()
    return this.#stored.subjects.filter((each) => this.#visible(each, withDeleted).length > 0)
  }

  /** All versions of all subjects, by subject and version. */
  async schemas(withDeleted: boolean): Promise<readonly StoredSchema[]> {
    const subjects = await this.subjects(withDeleted)
    return subjects.flatMap((subject) => this.#visible(subject, withDeleted))
  }

  async versions(subject: string, withDeleted: boolean): Promise<readonly StoredSchema[]> {
    await this.#log.catchUp()
    const versions = this.#visible(subject, withDeleted)
    if (versions.length === 0) throw subjectNotFound(subject)
    return versions
  }

  async version(subject: string, name: VersionName, withDeleted = false): Promise<StoredSchema> {
    await this.#log.catchUp()
    return this.#find(subject, name, withDeleted)
  }

  /**
   * Every place where the schema is registered. An id never gets another schema, so known ones need
   * no look at the log.
   */
  async withId(id: number): Promise<readonly [StoredSchema, ...StoredSchema[]]> {
    if (this.#stored.withId(id).length === 0) await this.#log.catchUp()
    const [first, ...more] = this.#stored.withId(id)
    if (first === undefined) throw schemaNotFound(id)
    return [first, ...more]
  }

  async withGuid(guid: string): Promise<readonly [StoredSchema, ...StoredSchema[]]> {
    if (this.#stored.withGuid(guid).length === 0) await this.#log.catchUp()
    const [first, ...more] = this.#stored.withGuid(guid)
    if (first === undefined) throw schemaNotFound(guid)
    return [first, ...more]
  }

  /** Returns the schema in the form that a client wants: Protobuf has two. */
  formatted<Stored extends Schema>(stored: Stored, isSerialized: boolean): Stored {
    if (stored.schemaType !== 'PROTOBUF') return stored
    const parsed = this.#parse(stored)
    const schema = isSerialized ? parsed.serialized : parsed.readable
    return schema === undefined ? stored : { ...stored, schema }
  }

  /** The ids of the schemas that refer to this version. */
  async referringTo(subject: string, name: VersionName): Promise<readonly number[]> {
    const { version } = await this.version(subject, name, true)
    return [...new Set(this.#referrers(subject, version).map(({ id }) => id))]
  }

  /** Finds the version of a subject that has this schema. */
  async lookUp(
    subject: string,
    given: Schema,
    withDeleted: boolean,
    { normalize = false }: Writing = {},
  ): Promise<StoredSchema> {
    await this.#log.catchUp()
    const versions = this.#visible(subject, withDeleted)
    if (versions.length === 0) throw subjectNotFound(subject)
    const schema = this.#written(given, normalize || this.#isNormalizing(subject))
    const found = this.#known(subject, schema, versions)
    if (found === undefined) throw schemaNotFound()
    return found
  }

  /** Finds the latest version whose metadata has these properties. */
  async latestWith(
    subject: string,
    properties: ReadonlyMap<string, string>,
    withDeleted: boolean,
  ): Promise<StoredSchema> {
    const versions = await this.versions(subject, withDeleted)
    const found = versions.findLast(
      (each) =>
        each.metadata !== undefined &&
        [...properties].every(([name, value]) => propertyOf(each, name) === value),
    )
    if (found === undefined) throw schemaNotFound()
    return found
  }

  /** Returns the version that has this schema, which is a new one unless it is already there. */
  async register(
    subject: string,
    schema: NewSchema,
    { normalize = false }: Writing = {},
  ): Promise<StoredSchema> {
    if (subject.length > MAX_SUBJECT || /\p{Cc}/u.test(subject)) {
      const reason = 'The specified subject is too long, or contains control characters'
      throw new RegistryError(RegistryErrorCode.INVALID_SUBJECT, reason)
    }
    return this.#log.change(async () => {
      const next = await this.#next(subject, schema, normalize)
      const isNew = !this.#stored.versionsOf(subject).includes(next)
      return { records: isNew ? [schemaRecord(next)] : [], result: next }
    })
  }

  /** Returns why the schema could not follow those of the subject; empty if it could. */
  async problemsAfter(
    subject: string,
    schema: Schema,
    name?: VersionName,
  ): Promise<readonly string[]> {
    await this.#log.catchUp()
    const visible = this.#visible(subject)
    const named =
      name === 'latest' ? visible.slice(-1) : visible.filter((each) => each.version === name)
    // Pipelines check a schema also before there is a first one.
    if (named.length === 0 && typeof name === 'number') throw versionNotFound(name)
    const earlier = name === undefined ? visible : named
    return this.#problems(subject, this.#withVersions(schema), earlier)
  }

  /** Returns the version numbers that were deleted. */
  async deleteSubject(subject: string, permanent: boolean): Promise<readonly number[]> {
    return this.#log.change(() => {
      this.#mustBeWritable(subject)
      const all = this.#stored.versionsOf(subject)
      const visible = all.filter((each) => !each.deleted)
      if (all.length === 0) throw subjectNotFound(subject)
      if (permanent && visible.length > 0) {
        const reason = `Subject '${subject}' was not deleted first before being permanently deleted`
        throw new RegistryError(RegistryErrorCode.SUBJECT_NOT_SOFT_DELETED, reason)
      }
      if (!permanent && visible.length === 0) {
        const reason = `Subject '${subject}' was soft deleted. Set permanent=true to delete permanently`
        throw new RegistryError(RegistryErrorCode.SUBJECT_SOFT_DELETED, reason)
      }
      const deleted = permanent ? all : visible
      for (const each of deleted) this.#mustBeUnused(each, permanent)
      return {
        records: this.#deletion(subject, deleted, permanent),
        result: deleted.map(({ version }) => version),
      }
    })
  }

  async deleteVersion(subject: string, name: VersionName, permanent: boolean): Promise<number> {
    return this.#log.change(() => {
      this.#mustBeWritable(subject)
      const found = this.#find(subject, name, name !== 'latest')
      const { version } = found
      if (permanent && !found.deleted) {
        const reason = `Subject '${subject}' Version ${version} was not deleted first before being permanently deleted`
        throw new RegistryError(RegistryErrorCode.VERSION_NOT_SOFT_DELETED, reason)
      }
      if (!permanent && found.deleted) {
        const reason = `Subject '${subject}' Version ${version} was soft deleted. Set permanent=true to delete permanently`
        throw new RegistryError(RegistryErrorCode.VERSION_SOFT_DELETED, reason)
      }
      this.#mustBeUnused(found, permanent)
      return { records: this.#deletion(subject, [found], permanent), result: version }
    })
  }

  /** Returns the settings of a subject, or undefined if it has none of its own. */
  async settings(subject: string): Promise<Settings | undefined> {
    await this.#log.catchUp()
    const own = this.#stored.settingsOf(subject)
    return own !== undefined || subject === ALL ? this.#settingsFor(subject) : undefined
  }

  /** Returns the settings after the change. */
  async changeSettings(subject: string, change: JsonObject): Promise<Settings> {
    return this.#log.change(() => {
      this.#mustBeWritable(subject)
      const before = this.#stored.settingsOf(subject)
      const settings = changedSettings(before ?? {}, change)
      const isSame = before !== undefined && JSON.stringify(before) === JSON.stringify(settings)
      return { records: isSame ? [] : [settingsRecord(subject, settings)], result: settings }
    })
  }

  /** Returns the settings before. */
  async deleteSettings(subject: string): Promise<Settings> {
    const before = await this.#log.change(() => {
      this.#mustBeWritable(subject)
      const own = this.#stored.settingsOf(subject)
      return { records: own === undefined ? [] : [settingsRecord(subject, undefined)], result: own }
    })
    if (before === undefined && subject !== ALL) throw subjectNotFound(subject)
    return settingsInForce(before, {}, this.#defaultLevel)
  }

  /** Returns the mode of a subject, or undefined if it has none of its own. */
  async mode(subject: string): Promise<Mode | undefined> {
    await this.#log.catchUp()
    return subject === ALL ? this.#modeFor(ALL) : this.#stored.modeOf(subject)
  }

  /**
   * Undefined removes it. Returns the mode before. With `force`, schemas may be imported beside
   * existing ones.
   */
  async setMode(subject: string, mode: Mode | undefined, force = false): Promise<Mode | undefined> {
    if (!this.#isModeMutable) {
      const reason = 'Mode changes are not allowed'
      throw new RegistryError(RegistryErrorCode.OPERATION_NOT_PERMITTED, reason)
    }
    return this.#log.change(() => {
      const before = this.#stored.modeOf(subject)
      const affected = subject === ALL ? this.#stored.subjects : [subject]
      const hasSchemas = affected.some((each) => this.#visible(each).length > 0)
      if (mode === 'IMPORT' && before !== 'IMPORT' && hasSchemas && !force) {
        const reason = 'Cannot import since found existing subjects'
        throw new RegistryError(RegistryErrorCode.OPERATION_NOT_PERMITTED, reason)
      }
      return { records: before === mode ? [] : [modeRecord(subject, mode)], result: before }
    })
  }

  async #next(
    subject: string,
    { id: givenId, version: givenVersion, ...given }: NewSchema,
    normalize: boolean,
  ): Promise<StoredSchema> {
    const mode = this.#mustBeWritable(subject)
    const isImport = mode === 'IMPORT'
    if (givenId !== undefined && !isImport) {
      const reason = `Subject ${subject} is not in import mode`
      throw new RegistryError(RegistryErrorCode.OPERATION_NOT_PERMITTED, reason)
    }
    const visible = this.#visible(subject)
    const wanted = given.schema === '' ? { ...given, ...textOf(visible.at(-1)) } : given
    const isNormalizing = !isImport && (normalize || this.#isNormalizing(subject))
    const written = this.#written(wanted, isNormalizing)
    const known = this.#known(subject, written, visible)
    if (known !== undefined && (givenId ?? known.id) === known.id) return known
    const last = this.#stored.versionsOf(subject).at(-1)?.version ?? 0
    const version = givenVersion ?? last + 1
    const schema = isImport ? written : { ...written, ...this.#contract(subject, written, version) }
    if (givenId !== undefined) {
      const [holder] = this.#stored.withId(givenId)
      if (holder !== undefined && !isSame(holder, schema)) {
        const reason = `Overwrite new schema with id ${givenId} is not permitted.`
        throw new RegistryError(RegistryErrorCode.OPERATION_NOT_PERMITTED, reason)
      }
    } else {
      // Clients that register what they use also do so during an import, but only known schemas.
      if (isImport) {
        const reason = `Subject ${subject} is in import mode, which requires an id`
        throw new RegistryError(RegistryErrorCode.OPERATION_NOT_PERMITTED, reason)
      }
      if ((givenVersion ?? last + 1) !== last + 1) {
        const reason = `Invalid schema: the next version is ${last + 1}, not ${givenVersion}`
        throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
      }
      this.#mustReferToVisible(schema)
      const { missing } = this.#parse(schema)
      if (missing !== undefined) {
        const reason = `Invalid schema: ${JSON.stringify(missing)} leads nowhere`
        throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
      }
      const problems = await this.#problems(subject, schema, visible)
      if (problems.length > 0) {
        const { compatibilityLevel } = this.#settingsFor(subject)
        const details = [...problems, `compatibility: ${compatibilityLevel}`].join('; ')
        const reason = `Schema being registered is incompatible with an earlier schema for subject "${subject}", details: [${details}]`
        throw new RegistryError(RegistryErrorCode.INCOMPATIBLE_SCHEMA, reason)
      }
    }
    const [equal] =
      givenId === undefined ? [this.#stored.equalTo(schema)] : this.#stored.withId(givenId)
    const id = givenId ?? equal?.id ?? this.#stored.highestId + 1
    // An id stands for one text, also if others have other comments.
    const content = { ...schema, schema: equal?.schema ?? schema.schema }
    return { ...content, subject, version, id, guid: guidOf(content), deleted: false }
  }

  /** The schema as it is stored. */
  #written(given: Schema, isNormalizing: boolean): Schema {
    const schema = this.#withVersions(given)
    const parsed = this.#parse(schema)
    return { ...schema, schema: (isNormalizing ? parsed.normalized : undefined) ?? parsed.text }
  }

  /** References may name the version -1, which is the latest one now. */
  #withVersions(schema: Schema): Schema {
    const references = schema.references.map((each) => {
      const latest = each.version === -1 ? this.#visible(each.subject).at(-1) : undefined
      return latest === undefined ? each : { ...each, version: latest.version }
    })
    return { ...schema, references }
  }

  /** Finds a schema among these versions. Clients need not repeat what the registry adds to it. */
  #known(
    subject: string,
    schema: Schema,
    versions: readonly StoredSchema[],
  ): StoredSchema | undefined {
    const completed = { ...schema, ...this.#contract(subject, schema) }
    return (
      versions.findLast((each) => isSame(each, schema)) ??
      versions.findLast((each) => isSame(each, completed))
    )
  }

  /**
   * A contract that the client leaves out is that of the version before. The settings of the
   * subject add to it.
   */
  #contract(subject: string, { metadata, ruleSet }: Schema, version?: number): Contract {
    const before = this.#visible(subject).at(-1)
    const own = { metadata: metadata ?? before?.metadata, ruleSet: ruleSet ?? before?.ruleSet }
    const settings = this.#settingsFor(subject)
    const { defaultMetadata, defaultRuleSet, overrideMetadata, overrideRuleSet } = settings
    const contract = mergedContracts(
      mergedContracts({ metadata: defaultMetadata, ruleSet: defaultRuleSet }, own),
      { metadata: overrideMetadata, ruleSet: overrideRuleSet },
    )
    return version === undefined ? contract : numbered(contract, version)
  }

  #visible(subject: string, withDeleted = false): readonly StoredSchema[] {
    return this.#stored.versionsOf(subject).filter((each) => withDeleted || !each.deleted)
  }

  #find(subject: string, name: VersionName, withDeleted = false): StoredSchema {
    const versions = this.#visible(subject, withDeleted)
    if (versions.length === 0) throw subjectNotFound(subject)
    const found =
      name === 'latest' ? versions.at(-1) : versions.find(({ version }) => version === name)
    if (found === undefined) throw versionNotFound(name)
    return found
  }

  #settingsFor(subject: string) {
    return settingsInForce(
      this.#stored.settingsOf(subject),
      this.#stored.settingsOf(ALL),
      this.#defaultLevel,
    )
  }

  #isNormalizing(subject: string): boolean {
    return this.#settingsFor(subject).normalize === true
  }

  #modeFor(subject: string): Mode {
    const all = this.#stored.modeOf(ALL) ?? 'READWRITE'
    return all === 'READONLY_OVERRIDE' ? all : (this.#stored.modeOf(subject) ?? all)
  }

  #mustBeWritable(subject: string): Mode {
    const mode = this.#modeFor(subject)
    if (mode === 'READONLY' || mode === 'READONLY_OVERRIDE') {
      const reason = `Subject ${subject} is in read-only mode`
      throw new RegistryError(RegistryErrorCode.OPERATION_NOT_PERMITTED, reason)
    }
    return mode
  }

  /**
   * Resolves to the reasons why a schema may not follow earlier ones, by the settings of the
   * subject. Large schemas take 100 ms to compare, so others get a turn before each version.
   */
  async #problems(
    subject: string,
    schema: Schema,
    earlier: readonly StoredSchema[],
  ): Promise<readonly string[]> {
    const next = this.#parse(schema)
    const { compatibilityLevel, compatibilityGroup: group } = this.#settingsFor(subject)
    const compared = earlier.filter(
      (old) => group === undefined || propertyOf(old, group) === propertyOf(schema, group),
    )
    const all: string[] = []
    for (const old of comparedAt(compatibilityLevel, compared)) {
      await othersTurn(this.#clock)
      const problems = incompatibilities(next, this.#parse(old), compatibilityLevel)
      if (problems.length > 0) all.push(...problems, `oldSchemaVersion: ${old.version}`)
    }
    return all
  }

  #referrers(subject: string, version: number, withDeleted = false): readonly StoredSchema[] {
    const refersToIt = (each: Reference) => each.subject === subject && each.version === version
    return this.#stored.all.filter(
      ({ references, deleted }) => references.some(refersToIt) && (withDeleted || !deleted),
    )
  }

  /**
   * Deleted schemas can be read until they are deleted permanently, and need those that they refer
   * to.
   */
  #mustBeUnused({ subject, version }: StoredSchema, permanent: boolean): void {
    if (this.#referrers(subject, version, permanent).length === 0) return
    const reason = `One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=${subject},version=${version}}.`
    throw new RegistryError(RegistryErrorCode.REFERENCE_EXISTS, reason)
  }

  #mustReferToVisible({ references }: Schema): void {
    for (const { name, subject, version } of references) {
      if (this.#visible(subject).some((each) => each.version === version)) continue
      const reason = `Invalid schema: the reference ${name} leads to a deleted schema (${subject} ${version})`
      throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
    }
  }

  /** A subject without versions loses its settings, too. */
  #deletion(
    subject: string,
    deleted: readonly StoredSchema[],
    permanent: boolean,
  ): readonly KeyAndValue[] {
    const records = deleted.map((each) =>
      permanent ? schemaTombstone(each) : schemaRecord({ ...each, deleted: true }),
    )
    if (this.#visible(subject).some((each) => !deleted.includes(each))) return records
    return [
      ...records,
      ...(this.#stored.settingsOf(subject) === undefined
        ? []
        : [settingsRecord(subject, undefined)]),
      ...(this.#stored.modeOf(subject) === undefined ? [] : [modeRecord(subject, undefined)]),
    ]
  }

  #parse(schema: Schema): ParsedSchema {
    if (schema.schema === '') {
      throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, 'Empty schema')
    }
    try {
      return this.#parser.parse(schema)
    } catch (error) {
      if (!(error instanceof InvalidSchema)) throw error
      const reason = `Invalid schema of type ${schema.schemaType}, details: ${error.message}`
      throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
    }
  }
}

/** What a new version takes over that only changes the contract. */
function textOf(latest: Schema | undefined): Partial<Schema> {
  if (latest === undefined) return {}
  const { schema, schemaType, references } = latest
  return { schema, schemaType, references }
}
