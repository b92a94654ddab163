import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import {
  type Contract,
  mergedContracts,
  propertyOf,
  setVersionNumber,
} from '../schemas/contract.ts'
import { comparedAt } from '../schemas/levels.ts'
import {
  invalidSchema,
  notPermitted,
  RegistryError,
  RegistryErrorCode,
  schemaNotFound,
  subjectNotFound,
  versionNotFound,
} from '../schemas/registry-error.ts'
import {
  guidOf,
  MAX_NUMBER,
  type Schema,
  type StoredSchema,
  type VersionName,
} from '../schemas/schema.ts'
import { contextRecord, schemaRecord } from '../schemas/schema-records.ts'
import { tooMany, WORKER_LIMITS } from '../schemas/schema-workers.ts'
import type { StoredSchemas } from '../schemas/stored-schemas.ts'
import { contextOf, mustBeValidSubject } from '../schemas/subjects.ts'
import type { Decision, StateTopic } from '../state/state-topic.ts'
import type { Configuration } from './configuration.ts'
import type { DescribedSchema, EqualSchemas } from './equal-schemas.ts'
import type { SchemaWork, WorkOptions } from './schema-work.ts'

export interface RegistrationParts {
  readonly log: StateTopic
  readonly stored: StoredSchemas
  readonly configuration: Configuration
  readonly work: SchemaWork
  readonly equal: EqualSchemas
  readonly firstId: number
}

export interface NewSchema extends Schema {
  /** Set to import a schema from another registry, which requires the mode IMPORT. */
  readonly id?: number | undefined
  readonly version?: number | undefined
}

export interface RegisterOptions extends WorkOptions {
  /** Whether to skip the check of compatibility, and to import under a permanently deleted id. */
  readonly force: boolean
}

/** A version that has passed all checks, and lacks only its id unless it is imported. */
interface Accepted extends DescribedSchema {
  readonly subject: string
  readonly version: number
  readonly id: number | undefined
}

/** Handles the requests that contain a schema: to find it, to check it, or to register it. */
export class Registration {
  readonly #parts: RegistrationParts
  /** The latest registration in progress for each subject and client. The next one waits for it. */
  readonly #last = new Map<string, Promise<unknown>>()
  /** The client of each registration that is under way. */
  readonly #clients: string[] = []

  constructor(parts: RegistrationParts) {
    this.#parts = parts
  }

  /** Finds the version of a subject that has this schema. */
  async lookUp(
    name: string,
    given: Schema,
    withDeleted: boolean,
    options: WorkOptions,
  ): Promise<StoredSchema> {
    const { log, stored } = this.#parts
    await log.catchUp()
    const named = stored.aliased(name)
    const subjects = stored
      .inAnyContext(named)
      .filter((each) => stored.versionsOf(each, withDeleted).length > 0)
    if (subjects.length === 0) throw subjectNotFound(named)
    for (const subject of subjects) {
      const schema = this.#withVersions(subject, given)
      // A subject of another context is skipped if the schema's references do not resolve there.
      const isForeign = schema.references.some((each) => !stored.referenced(subject, each))
      if (isForeign && subject !== named) continue
      const found = await this.#known(
        subject,
        schema,
        withDeleted,
        this.#optionsFor(subject, options),
      )
      if (found !== undefined) return found
    }
    throw schemaNotFound()
  }

  /** Returns why the schema could not follow those of the subject; empty if it could. */
  async problemsAfter(
    name: string,
    given: Schema,
    which: VersionName | undefined,
    options: WorkOptions,
  ): Promise<readonly string[]> {
    const { log, stored, work } = this.#parts
    await log.catchUp()
    const subject = stored.aliased(name)
    const schema = this.#withVersions(subject, given)
    const { flaw } = await work.describe(subject, schema, options)
    this.#mustBeValid(subject, schema, flaw)
    // A subject without versions is no error, since CI pipelines check their first schema too.
    const visible = stored.versionsOf(subject, false)
    if (typeof which !== 'number') {
      return this.#problems(subject, schema, which ? visible.slice(-1) : visible, options)
    }
    const named = stored.version(subject, which)
    if (named === undefined || named.deleted) throw versionNotFound(which)
    return this.#problems(subject, schema, [named], options)
  }

  /** Returns the version that has this schema, which is a new one unless it is already there. */
  async register(name: string, schema: NewSchema, how: RegisterOptions): Promise<StoredSchema> {
    await this.#parts.log.catchUp()
    const subject = this.#parts.stored.aliased(name)
    const { waiting, waitingPerClient } = WORKER_LIMITS
    if (this.#clients.length >= waiting) throw tooMany(`${waiting} schemas`)
    if (this.#clients.filter((each) => each === how.client).length >= waitingPerClient) {
      throw tooMany(`${waitingPerClient} schemas of this client`)
    }
    // A client's registrations in a subject are serialized: each write makes the others recheck.
    const key = JSON.stringify([subject, how.client])
    const run = () => this.#register(subject, schema, how)
    const registering = this.#last.get(key)?.then(run, run) ?? run()
    this.#last.set(key, registering)
    this.#clients.push(how.client)
    try {
      return await registering
    } catch (error) {
      if (!(error instanceof BrokerError && error.code === ErrorCode.MESSAGE_TOO_LARGE)) throw error
      const reason = `The schema is too large for max.message.bytes of the topic: ${error.message}`
      throw new RegistryError(RegistryErrorCode.SCHEMA_TOO_LARGE, reason)
    } finally {
      this.#clients.splice(this.#clients.indexOf(how.client), 1)
      if (this.#last.get(key) === registering) this.#last.delete(key)
    }
  }

  /**
   * Checks the schema and stores it. The slow checks run before the write is queued, and are
   * repeated if the subject, its settings or a referenced schema has changed by then.
   */
  async #register(subject: string, schema: NewSchema, how: RegisterOptions): Promise<StoredSchema> {
    const { log, stored } = this.#parts
    for (;;) {
      const latest = stored.versionsOf(subject, false).at(-1)
      const filled = schema.schema === '' ? { ...schema, ...textOf(latest) } : schema
      const wanted = this.#withVersions(subject, filled)
      const basis = this.#basis(subject, wanted)
      const checked = await this.#checked(subject, wanted, how)
      if ('guid' in checked) return checked
      const added = await log.change<StoredSchema | undefined>(() => {
        const isCurrent = this.#basis(subject, wanted).every((each, at) => each === basis[at])
        return isCurrent ? this.#added(checked, how.force) : { records: [], result: undefined }
      })
      if (added === undefined) continue
      const applied = stored.version(subject, added.version)
      const { text, fingerprints } = checked.description
      if (applied?.schema === text) stored.content.parsed(applied, fingerprints)
      return added
    }
  }

  #basis(subject: string, { references }: Schema): readonly unknown[] {
    const { stored, configuration } = this.#parts
    return [
      stored.revisionOf(subject),
      configuration.modeFor(subject),
      JSON.stringify(configuration.settingsFor(subject)),
      ...references.flatMap((each) => {
        const target = stored.referenced(subject, each)
        return [target, target?.deleted]
      }),
    ]
  }

  /** Resolves to the version that has the schema already, or to a new one. */
  async #checked(
    subject: string,
    { id, version: givenVersion, ...schema }: NewSchema,
    how: RegisterOptions,
  ): Promise<StoredSchema | Accepted> {
    const { stored, configuration, work, equal } = this.#parts
    const isImport = configuration.mustBeWritable(subject) === 'IMPORT'
    if (id !== undefined && !isImport)
      throw notPermitted(`Subject ${subject} is not in import mode`)
    if (stored.versionsOf(subject).length === 0) mustBeValidSubject(subject)
    const options = isImport ? { ...how, normalize: false } : this.#optionsFor(subject, how)
    const known = await this.#known(subject, schema, false, options)
    // An import may repeat a schema as another version, to which other schemas then refer.
    const isNamed =
      id === undefined || (id === known?.id && (givenVersion ?? known.version) === known.version)
    if (known !== undefined && isNamed) return known
    const description = await work.describe(subject, schema, options)
    const next = (stored.versionsOf(subject).at(-1)?.version ?? 0) + 1
    const version = givenVersion ?? next
    if (version > MAX_NUMBER) throw notPermitted(`Subject ${subject} has used up its versions`)
    const accepted = { subject, version, id, description, normalize: options.normalize }
    if (id !== undefined) {
      const taken = stored.version(subject, version)
      if (taken !== undefined && taken.id !== id) {
        throw notPermitted(
          `Version ${version} of subject ${subject} has the id ${taken.id}, which an import would remove. Import into another version or context.`,
        )
      }
      const holder = stored.firstWithId(id, contextOf(subject))
      if (holder !== undefined) await equal.parse(holder, how.client)
      return { ...accepted, given: schema }
    }
    // Serializers that auto-register keep working in import mode, but only with known schemas.
    if (isImport) throw notPermitted(`Subject ${subject} is in import mode, which requires an id`)
    if (version !== next) {
      const reason = `Invalid schema: the next version is ${next}, not ${version}`
      throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
    }
    this.#mustReferToVisible(subject, schema)
    this.#mustBeValid(subject, schema, description.flaw)
    const given = { ...schema, ...setVersionNumber(this.#contract(subject, schema), version) }
    if (!how.force) await this.#mustBeCompatible(subject, given, how)
    await equal.prepareContext(contextOf(subject), given, how.client)
    return { ...accepted, given }
  }

  #added(accepted: Accepted, force: boolean): Decision<StoredSchema> {
    const { stored, equal, firstId } = this.#parts
    const { subject, version, given, description, id: givenId } = accepted
    const context = contextOf(subject)
    const same =
      givenId === undefined
        ? equal.inContext(context, accepted)
        : stored.firstWithId(givenId, context)
    if (same !== undefined && !equal.isSame(same, accepted)) {
      throw notPermitted(`Overwrite new schema with id ${givenId} is not permitted.`)
    }
    const id = givenId ?? same?.id ?? Math.max(firstId, stored.highestId(context) + 1)
    if (id > MAX_NUMBER) {
      throw notPermitted(`There is no id for a new schema: the highest, ${MAX_NUMBER}, is taken`)
    }
    // An existing id keeps its stored text, even if this request formats the schema differently.
    const content = { ...given, schema: same?.schema ?? description.text }
    const added = { ...content, subject, version, id, guid: guidOf(content), deleted: false }
    const formerGuid = same === undefined && !force ? stored.deletedGuid(id, context) : undefined
    if (formerGuid !== undefined && formerGuid !== added.guid && formerGuid !== guidOf(given)) {
      throw notPermitted(
        `The id ${id} had another schema, which was deleted permanently. Records with that id would be misread. Import into another context, or with force=true if no record has that id any more.`,
      )
    }
    const ofContext = stored.hasContext(context) ? [] : [contextRecord(context, true)]
    return { records: [...ofContext, schemaRecord(added)], result: added }
  }

  #optionsFor(subject: string, { client, normalize }: WorkOptions): WorkOptions {
    const settings = this.#parts.configuration.settingsFor(subject)
    return { client, normalize: normalize || settings.normalize === true }
  }

  /** Replaces the version -1 in references with the latest version of the referenced subject. */
  #withVersions<Given extends Schema>(subject: string, schema: Given): Given {
    const { stored } = this.#parts
    const references = schema.references.map((each) => {
      if (each.version !== -1) return each
      const latest = stored
        .versionsOf(stored.referencedSubject(subject, each.subject), false)
        .at(-1)
      return latest === undefined ? each : { ...each, version: latest.version }
    })
    return { ...schema, references }
  }

  /** Finds the schema in the subject, as given or with the metadata and rules that it would get. */
  #known(subject: string, schema: Schema, withDeleted: boolean, options: WorkOptions) {
    const completed = { ...schema, ...this.#contract(subject, schema) }
    const hasContract = completed.metadata !== undefined || completed.ruleSet !== undefined
    const forms = hasContract ? ([schema, completed] as const) : ([schema] as const)
    return this.#parts.equal.inSubject(subject, forms, withDeleted, options)
  }

  /**
   * Returns the metadata and rules of a new version: those of the request, or else of the latest
   * version, merged with the defaults and overrides in the subject's settings.
   */
  #contract(subject: string, { metadata, ruleSet }: Schema): Contract {
    const before = this.#parts.stored.versionsOf(subject, false).at(-1)
    const own = { metadata: metadata ?? before?.metadata, ruleSet: ruleSet ?? before?.ruleSet }
    const settings = this.#parts.configuration.settingsFor(subject)
    const { defaultMetadata, defaultRuleSet, overrideMetadata, overrideRuleSet } = settings
    return mergedContracts(
      mergedContracts({ metadata: defaultMetadata, ruleSet: defaultRuleSet }, own),
      { metadata: overrideMetadata, ruleSet: overrideRuleSet },
    )
  }

  /** Resolves to the problems with the latest of the earlier versions that has any. */
  async #problems(
    subject: string,
    schema: Schema,
    earlier: readonly StoredSchema[],
    { client }: WorkOptions,
  ): Promise<readonly string[]> {
    const { configuration, work } = this.#parts
    const { compatibilityLevel: level, compatibilityGroup: group } =
      configuration.settingsFor(subject)
    const isInGroup = (old: StoredSchema) =>
      group === undefined || propertyOf(old, group) === propertyOf(schema, group)
    for (const old of comparedAt(level, earlier, isInGroup)) {
      const problems = await work.problems(schema, old, level, client)
      if (problems.length > 0) return [...problems, `oldSchemaVersion: ${old.version}`]
    }
    return []
  }

  async #mustBeCompatible(subject: string, schema: Schema, options: WorkOptions): Promise<void> {
    const { stored, configuration } = this.#parts
    const problems = await this.#problems(
      subject,
      schema,
      stored.versionsOf(subject, false),
      options,
    )
    if (problems.length === 0) return
    const { compatibilityLevel } = configuration.settingsFor(subject)
    const details = [...problems, `compatibility: ${compatibilityLevel}`].join('; ')
    const reason = `Schema being registered is incompatible with an earlier schema for subject "${subject}", details: [${details}]`
    throw new RegistryError(RegistryErrorCode.INCOMPATIBLE_SCHEMA, reason)
  }

  #mustBeValid(subject: string, { schemaType }: Schema, flaw: string | undefined): void {
    const isValidating = this.#parts.configuration.settingsFor(subject).validateNewSchemas ?? true
    if (flaw !== undefined && isValidating) throw invalidSchema(schemaType, flaw)
  }

  #mustReferToVisible(parent: string, { references }: Schema): void {
    const broken = references.find(
      (each) => this.#parts.stored.referenced(parent, each)?.deleted !== false,
    )
    if (broken === undefined) return
    const { name, subject, version } = broken
    const reason = `Invalid schema: the reference ${name} leads to a deleted schema (${subject} ${version})`
    throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
  }
}

/** Returns the fields that a request with only metadata or rules takes from the latest version. */
function textOf(latest: Schema | undefined): Partial<Schema> {
  if (latest === undefined) return {}
  const { schema, schemaType, references } = latest
  return { schema, schemaType, references }
}
