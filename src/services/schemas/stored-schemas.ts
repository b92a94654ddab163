import { isObject, type JsonObject, parsedJson } from '../../base/json/json.ts'
import type { KeyAndValue, LogState } from '../state/state-topic.ts'
import { ContentIndex } from './content-index.ts'
import type { Reference } from './formats/format.ts'
import type { StoredSchema } from './schema.ts'
import { highestIdRecord, oneOf, rankOfKey, versionIn } from './schema-records.ts'
import { SetIndex } from './set-index.ts'
import { MODES, type Mode, type Settings, storedSettings } from './settings.ts'
import { SubjectVersions } from './subject-versions.ts'
import { contextName, contextOf, DEFAULT_CONTEXT, nameOf, qualifySubject } from './subjects.ts'

/**
 * The content of the topic `_schemas`, with an index for each question that a request asks.
 *
 * A context has a record of its own before its first schema. Subjects that have the name of a
 * context without such a record were stored by a registry that knew no contexts. They keep sharing
 * ids, references and settings with the default context.
 */
export class StoredSchemas implements LogState {
  readonly content = new ContentIndex()
  readonly rankOf = rankOfKey
  /** Counts the changes. */
  revision = 0
  readonly #subjects = new Map<string, SubjectVersions>()
  #sortedSubjects: readonly string[] | undefined
  readonly #subjectsByContext = new SetIndex<string>()
  readonly #ownContexts = new Set<string>()
  readonly #sharingContexts = new Set<string>()
  readonly #byId = new SetIndex<StoredSchema>()
  readonly #byGuid = new SetIndex<StoredSchema>()
  readonly #byReference = new SetIndex<StoredSchema>()
  readonly #highestIds = new Map<string, number>()
  readonly #settings = new Map<string, Settings>()
  readonly #modes = new Map<string, Mode>()
  /** The GUID that each permanently deleted id had, by the id and its context. */
  readonly #deletedIds = new Map<string, string>()
  /** The highest id of any context. */
  #highestOfAll = 0
  /** The id in the last record that `trailerOf` has stored. */
  #idInTrailer = 0
  #hasIdAboveOffset = false
  #logStartOffset = 0

  /** The subjects of all contexts, including those whose versions are all deleted. */
  get subjects(): readonly string[] {
    this.#sortedSubjects ??= [...this.#subjects.keys()].sort()
    return this.#sortedSubjects
  }

  /** The contexts other than the default one. */
  get contexts(): readonly string[] {
    return [...new Set([...this.#ownContexts, ...this.#sharingContexts])].sort()
  }

  get settings(): ReadonlyMap<string, Settings> {
    return this.#settings
  }

  get modes(): ReadonlyMap<string, Mode> {
    return this.#modes
  }

  subjectsIn(context: string): ReadonlySet<string> {
    return this.#subjectsByContext.get(context)
  }

  hasContext(context: string): boolean {
    return context === DEFAULT_CONTEXT || this.#ownContexts.has(context) || this.isSharing(context)
  }

  isSharing(context: string): boolean {
    return this.#sharingContexts.has(context)
  }

  /**
   * Returns the highest id that the context has given out. If the topic has lost its first records,
   * that may be any id up to the log start, or up to the one that `trailerOf` has stored.
   */
  highestId(context: string): number {
    const lost = this.#logStartOffset > 0 ? Math.max(this.#logStartOffset, this.#idInTrailer) : 0
    return Math.max(this.#highestIds.get(this.#numberingOf(context)) ?? 0, lost)
  }

  /** Returns the GUID that an id had when a version with it was deleted permanently. */
  deletedGuid(id: number, context: string): string | undefined {
    return this.#deletedIds.get(`${id}${context}`)
  }

  /** Returns the subject's versions in ascending order. The list is live, not a copy. */
  versionsOf(subject: string, withDeleted = true): readonly StoredSchema[] {
    return this.#subjects.get(subject)?.list(withDeleted) ?? []
  }

  /** Finds a version even if it is soft-deleted. */
  version(subject: string, version: number): StoredSchema | undefined {
    return this.#subjects.get(subject)?.get(version)
  }

  /** The same value for as long as the versions of the subject do not change. */
  revisionOf(subject: string): unknown {
    return this.#subjects.get(subject)?.revision
  }

  /** The subject that this one is an alias of, or else itself. */
  aliased(subject: string): string {
    const alias = nameOf(subject) === '' ? undefined : this.#settings.get(subject)?.alias
    return alias === undefined || alias === '' ? subject : qualifySubject(alias, contextOf(subject))
  }

  /** Returns the subject and, if it names no context, the same name in every other context. */
  inAnyContext(subject: string): readonly string[] {
    if (subject === '' || contextOf(subject) !== DEFAULT_CONTEXT) return [subject]
    return [subject, ...this.contexts.map((context) => context + subject)]
  }

  /** Every place where a schema with this id is registered. */
  withId(id: number, context = DEFAULT_CONTEXT): readonly StoredSchema[] {
    return [...this.#byId.get(this.#idKey(id, context))]
  }

  /** Returns the versions of all subjects that share the id of this one. */
  placesOf({ id, subject }: StoredSchema): readonly StoredSchema[] {
    return this.withId(id, contextOf(subject))
  }

  firstWithId(id: number, context = DEFAULT_CONTEXT): StoredSchema | undefined {
    return this.#byId.first(this.#idKey(id, context))
  }

  /** Returns the first context in which a subject of this name has a version with the id. */
  contextWithId(id: number, subject: string): string | undefined {
    const found = this.inAnyContext(subject).find((each) => this.#subjects.get(each)?.hasId(id))
    return found === undefined ? undefined : contextOf(found)
  }

  withGuid(guid: string): ReadonlySet<StoredSchema> {
    return this.#byGuid.get(guid)
  }

  /** The subject that a reference in a schema of `parent` names. */
  referencedSubject(parent: string, subject: string): string {
    const context = contextOf(parent)
    const inContext = qualifySubject(subject, context)
    const isShared = this.isSharing(context) && !this.#subjects.has(inContext)
    return isShared ? qualifySubject(subject) : inContext
  }

  referenced(parent: string, { subject, version }: Reference): StoredSchema | undefined {
    return this.version(this.referencedSubject(parent, subject), version)
  }

  /** Returns the versions that refer to `target`, including soft-deleted ones. */
  referringTo(target: StoredSchema): readonly StoredSchema[] {
    return [...this.#byReference.get(referenceKey(target))].filter(({ subject, references }) =>
      references.some((each) => this.referenced(subject, each) === target),
    )
  }

  clear(): void {
    this.revision++
    const contexts = [this.#subjectsByContext, this.#ownContexts, this.#sharingContexts]
    const indexes = [this.content, this.#byId, this.#byGuid, this.#byReference]
    const others = [this.#subjects, this.#highestIds, this.#deletedIds, this.#settings, this.#modes]
    for (const each of [...contexts, ...indexes, ...others]) each.clear()
    this.#highestOfAll = 0
    this.#idInTrailer = 0
    this.#hasIdAboveOffset = false
    this.#sortedSubjects = undefined
    this.#logStartOffset = 0
  }

  beginAt(logStartOffset: number): void {
    this.#logStartOffset = Math.max(this.#logStartOffset, logStartOffset)
  }

  /**
   * Each new id takes a record, so ids are usually no higher than offsets, and the log start tells
   * which ids were lost with the records before it. Imported ids can be higher. From then on, each
   * change ends with a record of the highest id.
   */
  trailerOf(change: readonly KeyAndValue[], offset: number): readonly KeyAndValue[] {
    const highest = change.reduce((id, record) => Math.max(id, idIn(record)), this.#highestOfAll)
    const isNeeded = this.#hasIdAboveOffset || this.#idInTrailer > 0 || highest > offset + 1
    return isNeeded ? [highestIdRecord(Math.max(highest, this.#idInTrailer))] : []
  }

  /** Ignores what is not understood: later versions of Confluent's registry store more. */
  apply({ key, value }: KeyAndValue, { offset }: { readonly offset: number }): void {
    this.revision++
    const about = parsedJson(key)
    if (!isObject(about)) return
    const subject = typeof about['subject'] === 'string' ? about['subject'] : DEFAULT_CONTEXT
    const content = value === null ? undefined : parsedJson(value, Number.POSITIVE_INFINITY)
    const fields = isObject(content) ? content : undefined
    switch (about['keytype']) {
      case 'SCHEMA': {
        const version = about['version']
        if (typeof version !== 'number') break
        this.#remove(subject, version)
        const stored = fields && versionIn(subject, version, fields)
        if (stored !== undefined) this.#add(stored)
        break
      }
      case 'DELETE_SUBJECT': {
        const last = fields?.['version']
        if (typeof last === 'number') this.#subjects.get(subject)?.deleteUpTo(last)
        break
      }
      case 'CONFIG':
        put(this.#settings, subject, fields && storedSettings(fields))
        break
      case 'MODE':
        put(this.#modes, subject, oneOf(MODES, fields?.['mode']))
        break
      case 'CONTEXT':
        if (typeof about['context'] !== 'string') break
        if (fields === undefined) this.#ownContexts.delete(`:${about['context']}:`)
        else this.#ownContexts.add(`:${about['context']}:`)
        break
      case 'NOOP':
        if (fields !== undefined) this.#applyReservation(about, fields)
        break
    }
    this.#hasIdAboveOffset ||= this.#highestOfAll > offset + 1
  }

  #applyReservation({ context: name, deletedId }: JsonObject, { id, guid }: JsonObject): void {
    if (typeof id === 'number') this.#idInTrailer = id
    if (typeof name !== 'string' || typeof deletedId !== 'number') return
    const context = name === contextName(DEFAULT_CONTEXT) ? DEFAULT_CONTEXT : `:${name}:`
    this.#deletedIds.set(`${deletedId}${context}`, String(guid))
    this.#reserve(deletedId, context)
    // A context without a record of its own has taken its ids from the default context.
    if (!this.#ownContexts.has(context)) this.#reserve(deletedId, DEFAULT_CONTEXT)
  }

  #reserve(id: number, context: string): void {
    this.#highestIds.set(context, Math.max(this.#highestIds.get(context) ?? 0, id))
    this.#highestOfAll = Math.max(this.#highestOfAll, id)
  }

  /** Returns the context from which this one takes its ids. */
  #numberingOf(context: string): string {
    return this.isSharing(context) ? DEFAULT_CONTEXT : context
  }

  #idKey(id: number, context: string): string {
    const isShared = context === DEFAULT_CONTEXT && this.#byId.get(`${id}`).size === 0
    return isShared ? sharedIdKey(id) : `${id}${context}`
  }

  #add(stored: StoredSchema): void {
    const { subject, id, guid, references } = stored
    const context = contextOf(subject)
    // If the record of the context was deleted, its ids must not pass for those of the default one.
    const contexts = this.#logStartOffset > 0 ? this.#ownContexts : this.#sharingContexts
    if (!this.hasContext(context)) contexts.add(context)
    if (!this.#subjects.has(subject)) this.#sortedSubjects = undefined
    this.#subjects.getOrInsertComputed(subject, () => new SubjectVersions()).add(stored)
    this.#subjectsByContext.add(context, subject)
    this.#byId.add(`${id}${context}`, stored)
    if (this.isSharing(context)) this.#byId.add(sharedIdKey(id), stored)
    this.#byGuid.add(guid, stored)
    for (const each of references) this.#byReference.add(referenceKey(each), stored)
    this.content.add(stored)
    this.#reserve(id, this.#numberingOf(context))
  }

  #remove(subject: string, version: number): void {
    const versions = this.#subjects.get(subject)
    const stored = versions?.get(version)
    if (versions === undefined || stored === undefined) return
    const context = contextOf(subject)
    versions.remove(stored)
    if (versions.list(true).length === 0) {
      this.#subjects.delete(subject)
      this.#sortedSubjects = undefined
      this.#subjectsByContext.delete(context, subject)
      if (this.subjectsIn(context).size === 0) this.#sharingContexts.delete(context)
    }
    this.#byId.delete(`${stored.id}${context}`, stored)
    this.#byId.delete(sharedIdKey(stored.id), stored)
    this.#byGuid.delete(stored.guid, stored)
    for (const each of stored.references) this.#byReference.delete(referenceKey(each), stored)
    this.content.remove(stored)
  }
}

/** Returns 0 unless the record is a version of a subject. */
function idIn({ key, value }: KeyAndValue): number {
  const isVersion = value !== null && key.startsWith('{"keytype":"SCHEMA"')
  const fields = isVersion ? parsedJson(value, Number.POSITIVE_INFINITY) : undefined
  return isObject(fields) ? Number(fields['id']) : 0
}

function sharedIdKey(id: number): string {
  return `${id} shared`
}

/** Returns a key for a referenced version. It omits the context, as a reference may do. */
function referenceKey({ subject, version }: Omit<Reference, 'name'>): string {
  return `${version} ${nameOf(subject)}`
}

function put<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key)
  else map.set(key, value)
}
