import {
  RECORD_NAME_STRATEGY,
  type SubjectNameStrategy,
  TOPIC_NAME_STRATEGY,
} from '../../../config/keys/produce-checks.ts'
import type { RecordPart, SchemaId } from '../../../records/schema-ids.ts'
import type { StoredSchema } from '../schema.ts'
import type { JobResult } from '../schema-jobs.ts'
import { type SchemaSource, sourceOf } from '../schema-source.ts'
import { contextOf, DEFAULT_CONTEXT } from '../subjects.ts'
import type { FollowedSchemas } from './followed-schemas.ts'

/** A schema that records name, with the topic and the subject name strategy that apply. */
export interface Wanted {
  readonly topic: string
  readonly part: RecordPart
  readonly strategy: SubjectNameStrategy
  readonly id: SchemaId
}

export interface Allowed {
  readonly schema: StoredSchema
  /** The allowed record types, or undefined if the subject does not depend on the record's type. */
  readonly recordNames: readonly string[] | undefined
  /** The allowed Protobuf message indexes, from `packedIndexes`. Undefined if any will do. */
  readonly messageIndexes: ReadonlySet<number> | undefined
}

type FindRecordTypes = (source: SchemaSource) => Promise<JobResult<'recordTypes'>>

const MAX_KEPT = 100_000

/** Decides which schemas a topic takes, and keeps the answers until a schema changes. */
export class AllowedSchemas {
  readonly #schemas: FollowedSchemas
  readonly #kept = new Map<string, Allowed>()
  #revision = 0

  constructor(schemas: FollowedSchemas) {
    this.#schemas = schemas
  }

  /** Returns the cached result of `find`, if that has allowed the schema. */
  known(wanted: Wanted): Allowed | undefined {
    const { revision } = this.#schemas.stored
    if (revision !== this.#revision || this.#kept.size > MAX_KEPT) this.#kept.clear()
    this.#revision = revision
    return this.#kept.get(keyOf(wanted))
  }

  /**
   * Resolves to the allowed schema, or to why it is refused. Rejects like `sourceOf` and
   * `findTypes`.
   */
  async find(wanted: Wanted, findTypes: FindRecordTypes): Promise<Allowed | string> {
    const { revision } = this.#schemas.stored
    const found = this.known(wanted) ?? (await this.#decide(wanted, findTypes))
    const isLasting = typeof found !== 'string' && revision === this.#schemas.stored.revision
    if (isLasting) this.#kept.set(keyOf(wanted), found)
    return found
  }

  async #decide(wanted: Wanted, findTypes: FindRecordTypes): Promise<Allowed | string> {
    const { stored, topic: schemasTopic } = this.#schemas
    const { topic, part, strategy, id } = wanted
    if (id === undefined) {
      return `the ${part} has no schema id: write it with a serializer of the Schema Registry`
    }
    const versions =
      typeof id === 'string'
        ? [...stored.withGuid(id)]
        : [DEFAULT_CONTEXT, ...stored.contexts].flatMap((context) => stored.withId(id, context))
    const names = `the ${part} names the schema ${id}`
    let reason: string | undefined
    // The same id stands for another schema in each context.
    for (const [context, own] of Map.groupBy(versions, ({ subject }) => contextOf(subject))) {
      const bySubject = Map.groupBy(own, ({ subject }) => subject)
      const under = (subject: string) =>
        bySubject.get(stored.aliased(subject)) ?? bySubject.get(stored.aliased(context + subject))
      const first = own[0]!
      const byTopic = strategy === TOPIC_NAME_STRATEGY
      const types = byTopic
        ? [{ name: part, messageIndexes: undefined }]
        : await findTypes(sourceOf(stored, first.subject, first))
      const subjectOf = (name: string) =>
        strategy === RECORD_NAME_STRATEGY ? name : `${topic}-${name}`
      const visible = (name: string) => under(subjectOf(name))?.find(({ deleted }) => !deleted)
      const allowed = types.filter(({ name }) => visible(name))
      const schema = allowed[0] && visible(allowed[0].name)
      if (schema !== undefined) {
        const recordNames = byTopic ? undefined : allowed.map(({ name }) => name)
        const hasIndexes = !byTopic && schema.schemaType === 'PROTOBUF'
        const indexes = allowed.flatMap(({ messageIndexes }) => messageIndexes ?? [])
        return { schema, recordNames, messageIndexes: hasIndexes ? new Set(indexes) : undefined }
      }
      const subjects = types.map(({ name }) => subjectOf(name))
      const deleted = subjects.find(under)
      if (deleted !== undefined) reason = `${names}, which is deleted from the subject ${deleted}`
      reason ??= `${names}, which ${lackOf(subjects)}`
    }
    if (reason !== undefined) return reason
    if (stored.subjects.length > 0) return `${names}, which is not registered`
    return `${names}, but no registry has stored a schema in the topic ${schemasTopic} of this cluster`
  }
}

function lackOf([subject, ...others]: readonly string[]): string {
  if (subject === undefined) return 'has no record name (in JSON Schema: a title) for a subject'
  const more = others.length > 0 ? ', nor under that of another of its messages' : ''
  return `is not registered under the subject ${subject.slice(0, 500)}${more}`
}

function keyOf({ topic, part, strategy, id }: Wanted): string {
  // The strategy's length stands in for its long name, since the names all differ in length.
  return `${id} ${part} ${strategy.length} ${topic}`
}
