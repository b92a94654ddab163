import { pushAll } from '../../base/push-all.ts'
import { NotYet } from '../../env/until.ts'
import type { StoredRecord, WaitForRecordsOptions } from '../contract/contract.ts'
import type { Tail } from '../contract/failure-text.ts'
import type { Place, Reading } from '../view/record-reader.ts'

/** What the next look at a topic needs of the looks before. It is plain data, so it can be sent. */
export interface Bookmark {
  readonly places: readonly Place[]
  readonly tail: Tail
  readonly hidesAborted: boolean
}

export interface TopicState {
  readonly records: readonly StoredRecord[]
  /** True if `records` has only those that are new since the given bookmark. */
  readonly isContinued?: boolean
  readonly bookmark?: Bookmark
  /** Describes the topic, for the error of a wait. */
  readonly text: () => string
}

export type TopicProbe = (
  topic: string,
  reading: Reading,
  from?: Bookmark,
) => Promise<TopicState | NotYet>

/**
 * Returns a function that resolves to the matching records of a topic, if there are enough. Each of
 * its calls reads on from where the last one ended.
 */
export function watchTopic(
  probe: TopicProbe,
  topic: string,
  { count = 1, where = () => true, partition, limit, isolationLevel }: WaitForRecordsOptions,
): () => Promise<StoredRecord[] | NotYet> {
  let found: StoredRecord[] = []
  let bookmark: Bookmark | undefined
  const lacking = (text: () => string) =>
    new NotYet(() => `${found.length} of ${count} records arrived in ${topic}; ${text()}`)
  return async () => {
    const state = await probe(topic, { partition, limit, isolationLevel }, bookmark)
    if (state instanceof NotYet) return lacking(state.complaint)
    const matching = state.records.filter((record) => matches(where(record)))
    if (state.isContinued) pushAll(found, matching)
    else found = matching
    bookmark = state.bookmark
    if (found.length < count) return lacking(state.text)
    return found.sort((one, other) => one.partition - other.partition || one.offset - other.offset)
  }
}

/** Turns the result of `where` into a boolean. Throws for a promise, which would count as true. */
function matches(result: unknown): boolean {
  if (typeof Object(result).then !== 'function') return Boolean(result)
  throw new TypeError('waitForRecords: where must return true or false, not a Promise')
}
