import {
  RegistryError,
  RegistryErrorCode,
  subjectNotFound,
  versionNotFound,
} from '../schemas/registry-error.ts'
import type { StoredSchema, VersionName } from '../schemas/schema.ts'
import {
  contextRecord,
  deletedIdRecord,
  deleteSubjectRecord,
  modeRecord,
  schemaRecord,
  schemaTombstone,
  settingsRecord,
} from '../schemas/schema-records.ts'
import type { StoredSchemas } from '../schemas/stored-schemas.ts'
import { contextName, DEFAULT_CONTEXT, nameOf } from '../schemas/subjects.ts'
import type { KeyAndValue, StateTopic } from '../state/state-topic.ts'
import type { Configuration } from './configuration.ts'

/** Deletes versions and subjects, first softly and then permanently, and empty contexts. */
export class Deletion {
  readonly #log: StateTopic
  readonly #stored: StoredSchemas
  readonly #configuration: Configuration

  constructor(log: StateTopic, stored: StoredSchemas, configuration: Configuration) {
    this.#log = log
    this.#stored = stored
    this.#configuration = configuration
  }

  /** Returns the version numbers that were deleted. */
  deleteSubject(name: string, permanent: boolean): Promise<readonly number[]> {
    return this.#log.change(() => {
      const subject = this.#stored.aliased(name)
      this.#configuration.mustBeWritable(subject)
      const last = this.#stored.versionsOf(subject).at(-1)
      if (last === undefined) throw subjectNotFound(subject)
      const isVisible = this.#stored.versionsOf(subject, false).length > 0
      if (permanent && isVisible) {
        const reason = `Subject '${subject}' was not deleted first before being permanently deleted`
        throw new RegistryError(RegistryErrorCode.SUBJECT_NOT_SOFT_DELETED, reason)
      }
      if (!permanent && !isVisible) {
        const reason = `Subject '${subject}' was soft deleted. Set permanent=true to delete permanently`
        throw new RegistryError(RegistryErrorCode.SUBJECT_SOFT_DELETED, reason)
      }
      const deleted = this.#stored.versionsOf(subject, permanent)
      for (const each of deleted) this.#mustBeUnused(each, permanent, subject)
      // The latest come first, since readers remove versions fastest from the end of a list.
      const records = permanent
        ? deleted.toReversed().flatMap(permanentDeletion)
        : [deleteSubjectRecord(subject, last.version)]
      return {
        records: records.concat(this.#withoutSettings(subject)),
        result: deleted.map(({ version }) => version),
      }
    })
  }

  deleteVersion(name: string, which: VersionName, permanent: boolean): Promise<number> {
    return this.#log.change(() => {
      const subject = this.#stored.aliased(name)
      this.#configuration.mustBeWritable(subject)
      const versions = this.#stored.versionsOf(subject, which !== 'latest')
      if (versions.length === 0) throw subjectNotFound(subject)
      const found = which === 'latest' ? versions.at(-1) : this.#stored.version(subject, which)
      if (found === undefined) throw versionNotFound(which)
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
      const deletion = permanent
        ? permanentDeletion(found)
        : [schemaRecord({ ...found, deleted: true })]
      const isLast = this.#stored.versionsOf(subject, false).every((each) => each === found)
      const records = [...deletion, ...(isLast ? this.#withoutSettings(subject) : [])]
      return { records, result: version }
    })
  }

  deleteContext(context: string): Promise<void> {
    return this.#log.change(() => {
      if (this.#stored.subjectsIn(context).size > 0) {
        const reason = `The specified context '${contextName(context)}' is not empty.`
        throw new RegistryError(RegistryErrorCode.CONTEXT_NOT_EMPTY, reason)
      }
      const exists = context !== DEFAULT_CONTEXT && this.#stored.hasContext(context)
      return { records: exists ? [contextRecord(context, false)] : [], result: undefined }
    })
  }

  /**
   * Throws if another schema refers to `target`. Soft-deleted schemas can still be read, so they
   * block a permanent deletion. References from `leaving`, a subject being deleted, do not count.
   */
  #mustBeUnused(target: StoredSchema, permanent: boolean, leaving?: string): void {
    const user = this.#stored
      .referringTo(target)
      .find(({ subject, deleted }) => subject !== leaving && (permanent || !deleted))
    if (user === undefined) return
    const { subject, version } = target
    const reason = `One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=${subject},version=${version}}. One is in version ${user.version} of subject '${user.subject}'.`
    throw new RegistryError(RegistryErrorCode.REFERENCE_EXISTS, reason)
  }

  /** Returns the tombstones for the settings and mode of a subject that loses its last version. */
  #withoutSettings(subject: string): readonly KeyAndValue[] {
    // An empty subject name stands for a whole context, whose settings must stay.
    if (nameOf(subject) === '') return []
    return [
      ...(this.#stored.settings.has(subject) ? [settingsRecord(subject, undefined)] : []),
      ...(this.#stored.modes.has(subject) ? [modeRecord(subject, undefined)] : []),
    ]
  }
}

/** Compaction removes a tombstone, so another record keeps the id from being given out again. */
function permanentDeletion(stored: StoredSchema): KeyAndValue[] {
  return [deletedIdRecord(stored), schemaTombstone(stored)]
}
