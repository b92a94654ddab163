import type { SchemaSource } from '../../../services/schemas/schema-source.ts'
import type { Call } from '../methods.ts'
import { StatusError } from '../status.ts'
import type { Store } from '../store.ts'
import type { SchemaBinding, SchemaType, StoredRevision, StoredSchema } from '../stored.ts'
import type { Validate } from '../topics/publishing.ts'
import { boundSchema } from '../topics/settings.ts'
import { type Checker, sourceOf } from './checker.ts'

type Encoding = SchemaBinding['encoding']

export interface Candidate {
  readonly revisionId: string
  readonly source: SchemaSource
}

const sources = new WeakMap<StoredRevision, SchemaSource>()

/** Returns these revisions of the schema, newest first. */
export function candidatesOf(
  store: Store,
  { name, type }: StoredSchema,
  revisionIds: readonly string[],
): Candidate[] {
  return revisionIds.toReversed().flatMap((revisionId) => {
    const revision = store.revisions.get(`${name}@${revisionId}`)
    if (revision === undefined) return []
    const source = sources.get(revision) ?? sourceOf({ type, definition: revision.definition })
    sources.set(revision, source)
    return { revisionId, source }
  })
}

/** Returns for each value the first revision that it fits. Rejects if one fits none. */
export async function revisionsFitting(
  checker: Checker,
  terms: { type: SchemaType; encoding: Encoding; candidates: readonly Candidate[] },
  values: readonly Buffer[],
  call: Call,
): Promise<string[]> {
  const { type, encoding, candidates } = terms
  const revisionIds = values.map(() => '')
  let left = values.map((value, index) => ({ value, index, reason: '' }))
  for (const { revisionId, source } of candidates) {
    const data = left.map(({ value }) => value)
    const mismatches = await checker.mismatchesOf(source, data, encoding === 'JSON', call)
    left = left.filter((each, at) => {
      // The reason of the newest revision is kept, since most publishers mean that one.
      each.reason ||= mismatches[at] ?? ''
      revisionIds[each.index] = revisionId
      return mismatches[at] !== undefined
    })
  }
  const [mismatch] = left
  if (mismatch === undefined) return revisionIds
  const message = 'Message failed schema validation'
  const reason = mismatch.reason || 'the topic allows none'
  const revisionInfo = `Could not validate message ${mismatch.index} with any revision: ${reason}`
  const detail = {
    reason: `INVALID_${encoding}_${type === 'AVRO' ? 'AVRO' : 'PROTO'}_MESSAGE`,
    domain: 'pubsub.googleapis.com',
    metadata: new Map(Object.entries({ message, revisionInfo })),
  }
  const text = `Invalid data in message: ${message}. ${revisionInfo}`
  throw new StatusError('INVALID_ARGUMENT', text, [detail])
}

export function validatorOf(store: Store, checker: Checker): Validate {
  return async (binding, messages, call) => {
    const schema = boundSchema(store, binding)
    if (schema === undefined) {
      throw new StatusError('FAILED_PRECONDITION', 'The schema of the topic has been deleted.')
    }
    const candidates = candidatesOf(store, schema, allowedRevisions(schema, binding))
    const { encoding } = binding
    const terms = { type: schema.type, encoding, candidates }
    const values = messages.map(({ data }) => data)
    const revisionIds = await revisionsFitting(checker, terms, values, call)
    return messages.map((message, index) => {
      const attributes = new Map(message.attributes)
        .set('googclient_schemaname', schema.name)
        .set('googclient_schemaencoding', encoding)
        .set('googclient_schemarevisionid', revisionIds[index] ?? '')
      return { ...message, attributes }
    })
  }
}

function allowedRevisions({ revisionIds }: StoredSchema, binding: SchemaBinding): string[] {
  const { firstRevisionId: firstId, lastRevisionId: lastId } = binding
  const first = firstId === '' ? 0 : revisionIds.indexOf(firstId)
  const last = lastId === '' ? revisionIds.length : revisionIds.indexOf(lastId)
  return first < 0 ? [] : revisionIds.slice(first, last + 1)
}

/** Returns records that narrow the revision ranges of topics which end at a deleted revision. */
export function movedBounds(store: Store, { id, revisionIds }: StoredSchema, deleted: string) {
  const moved = (bound: string, step: number) =>
    (bound === deleted && revisionIds[revisionIds.indexOf(deleted) + step]) || bound
  return store.topics.all().flatMap((topic) => {
    if (topic.schema?.id !== id) return []
    const { firstRevisionId: first, lastRevisionId: last } = topic.schema
    if (first !== deleted && last !== deleted) return []
    const bounds = { firstRevisionId: moved(first, 1), lastRevisionId: moved(last, -1) }
    return store.topics.put({ ...topic, schema: { ...topic.schema, ...bounds } })
  })
}
