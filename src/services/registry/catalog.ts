import { propertyOf } from '../schemas/contract.ts'
import { schemaNotFound, subjectNotFound, versionNotFound } from '../schemas/registry-error.ts'
import type { StoredSchema, VersionName } from '../schemas/schema.ts'
import type { StoredSchemas } from '../schemas/stored-schemas.ts'
import { contextOf, DEFAULT_CONTEXT, hasPrefix } from '../schemas/subjects.ts'
import type { StateTopic } from '../state/state-topic.ts'

export interface SchemaSearch {
  readonly prefix: string
  readonly withDeleted: boolean
  readonly latestOnly: boolean
  /** Whether to include the subjects that have an alias with the prefix. */
  readonly withAliases: boolean
}

export interface ListedSchema {
  readonly stored: StoredSchema
  readonly aliases: readonly string[] | undefined
}

/** Answers the queries that parse no schema. Each sees all that was stored before it began. */
export class Catalog {
  readonly #log: StateTopic
  readonly #stored: StoredSchemas

  constructor(log: StateTopic, stored: StoredSchemas) {
    this.#log = log
    this.#stored = stored
  }

  async contexts(): Promise<readonly string[]> {
    await this.#log.catchUp()
    return [DEFAULT_CONTEXT, ...this.#stored.contexts]
  }

  /** The subjects that have a version of this kind. */
  async subjects(prefix: string, kind: 'visible' | 'deleted' | 'any'): Promise<readonly string[]> {
    await this.#log.catchUp()
    return this.#stored.subjects.filter((subject) => {
      if (!hasPrefix(subject, prefix)) return false
      const visible = this.#stored.versionsOf(subject, false).length
      if (kind === 'deleted') return visible < this.#stored.versionsOf(subject).length
      return kind === 'any' || visible > 0
    })
  }

  /** Returns the schemas in the order of their subjects and versions. */
  async schemas(search: SchemaSearch): Promise<readonly ListedSchema[]> {
    const { prefix, withDeleted, latestOnly, withAliases } = search
    await this.#log.catchUp()
    const aliases = new Map<string, string[]>()
    for (const alias of withAliases ? this.#stored.settings.keys() : []) {
      const subject = this.#stored.aliased(alias)
      if (subject !== alias && hasPrefix(alias, prefix)) {
        aliases.getOrInsertComputed(subject, () => []).push(alias)
      }
    }
    return this.#stored.subjects
      .filter((subject) => hasPrefix(subject, prefix) || aliases.has(subject))
      .flatMap((subject) => {
        const versions = this.#stored.versionsOf(subject, withDeleted)
        const chosen = latestOnly ? versions.slice(-1) : versions
        return chosen.map((stored) => ({ stored, aliases: aliases.get(subject) }))
      })
  }

  async versions(name: string, withDeleted: boolean): Promise<readonly StoredSchema[]> {
    await this.#log.catchUp()
    const subject = this.#stored.aliased(name)
    const versions = this.#stored.versionsOf(subject, withDeleted)
    if (versions.length === 0) throw subjectNotFound(subject)
    return versions
  }

  /** Finds a version. A subject name without a context is looked up in all contexts. */
  async version(name: string, which: VersionName, withDeleted: boolean): Promise<StoredSchema> {
    await this.#log.catchUp()
    const named = this.#stored.aliased(name)
    for (const subject of this.#stored.inAnyContext(named)) {
      const found =
        which === 'latest'
          ? this.#stored.versionsOf(subject, withDeleted).at(-1)
          : this.#stored.version(subject, which)
      if (found !== undefined && (withDeleted || !found.deleted)) return found
    }
    const exists = this.#stored.versionsOf(named, withDeleted).length > 0
    throw exists ? versionNotFound(which) : subjectNotFound(named)
  }

  /** Finds the latest version whose metadata has these properties. */
  async latestWith(
    subject: string,
    properties: ReadonlyMap<string, string>,
    withDeleted: boolean,
  ): Promise<StoredSchema> {
    const wanted = [...properties]
    const found = (await this.versions(subject, withDeleted)).findLast(
      (each) =>
        each.metadata !== undefined &&
        wanted.every(([name, value]) => propertyOf(each, name) === value),
    )
    if (found === undefined) throw schemaNotFound()
    return found
  }

  /**
   * `subject` selects the context, and may consist of only a context. An id never gets another
   * schema, so the log is read only if the id is unknown, or could be in another context.
   */
  async withId(id: number, subject: string): Promise<StoredSchema> {
    const find = () => {
      const named = this.#stored.aliased(subject)
      return this.#stored.firstWithId(id, this.#stored.contextWithId(id, named) ?? contextOf(named))
    }
    const mayBeElsewhere = this.#stored.inAnyContext(subject).length > 1
    if (mayBeElsewhere || find() === undefined) await this.#log.catchUp()
    const found = find()
    if (found === undefined) throw schemaNotFound(id)
    return found
  }

  /** Returns every subject version that has this schema id, within the id's context. */
  async placesOf(id: number, subject: string): Promise<readonly StoredSchema[]> {
    await this.#log.catchUp()
    return this.#stored.withId(id, contextOf((await this.withId(id, subject)).subject))
  }

  highestId({ subject }: StoredSchema): number {
    return this.#stored.highestId(contextOf(subject))
  }

  async withGuid(guid: string): Promise<StoredSchema> {
    if (this.#stored.withGuid(guid).size === 0) await this.#log.catchUp()
    const [first] = this.#stored.withGuid(guid)
    if (first === undefined) throw schemaNotFound(guid)
    return first
  }

  /** Returns every subject version, in any context, that has this GUID. */
  async placesOfGuid(guid: string): Promise<readonly StoredSchema[]> {
    await this.#log.catchUp()
    await this.withGuid(guid)
    return [...this.#stored.withGuid(guid)]
  }

  /** The ids of the schemas that refer to this version. */
  async referringTo(
    subject: string,
    which: VersionName,
    withDeleted: boolean,
  ): Promise<readonly number[]> {
    const referring = this.#stored.referringTo(await this.version(subject, which, true))
    const ids = referring.filter(({ deleted }) => withDeleted || !deleted).map(({ id }) => id)
    return [...new Set(ids)].sort((left, right) => left - right)
  }

  /** Returns the schema with the subject of each reference qualified by its context. */
  withQualifiedReferences(stored: StoredSchema): StoredSchema {
    const references = stored.references.map((each) => ({
      ...each,
      subject: this.#stored.referencedSubject(stored.subject, each.subject),
    }))
    return { ...stored, references }
  }
}
