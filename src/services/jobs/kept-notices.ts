import { groupBy } from '../../base/group-by.ts'
import { isObject, type Json, type JsonObject } from '../../base/json/json.ts'
import { isHarm, type Notice, noticeOf } from '../notices/notice.ts'
import type { Job } from './job.ts'

/** Limits the notices of a status, which is stored every second. The first of each kind is free. */
const MAX_CHARACTERS = 16 * 1024
const MAX_TEXT_CHARACTERS = 4_000
const MORE = noticeOf('advice', {
  subject: 'this status',
  text: 'The log has more warnings.',
  remedy: [],
  until: 'the other notices are fewer',
  isRechecked: true,
})

/**
 * Hands a job's notices from one worker to the next, since their cause may not occur again. A user
 * who stops, changes or restarts the job ends them.
 */
export class KeptNotices {
  readonly #lead: string
  readonly #fields: JsonObject
  #earlier: readonly Notice[]

  /** `last` is the previous worker's progress. `lead` begins the text of each of its `notices`. */
  constructor({ generation }: Job, last: JsonObject, notices: readonly Notice[], lead: string) {
    const isSame = last['generation'] === generation
    this.#lead = lead
    this.#earlier = notices
      .filter(({ isRechecked }) => isSame && !isRechecked)
      .map((each) => ({ ...each, text: each.text.replace(lead, '') }))
    const acceptedCounts = (isSame && last['acceptedCounts']) || last['counts'] || {}
    this.#fields = { generation, acceptedCounts }
  }

  /** Returns the fields that a progress needs, for the notices that the worker has now. */
  fieldsFor(reported: readonly Notice[]): JsonObject & { readonly notices: readonly Notice[] } {
    const present = reported.map((it) => ({ ...it, text: it.text.slice(0, MAX_TEXT_CHARACTERS) }))
    const texts = new Set(present.map(({ text }) => text))
    // A notice that this worker gives too is its own, and ends when its cause does.
    this.#earlier = this.#earlier.filter(({ text }) => !texts.has(text))
    const earlier = this.#earlier.map((each) => ({ ...each, text: this.#lead + each.text }))
    return { ...this.#fields, notices: limited([...present, ...earlier]) }
  }
}

/** Keeps one notice of each kind, so that none hides another's alert, and then harms first. */
function limited(all: readonly Notice[]): readonly Notice[] {
  const kept = new Set([...groupBy(all, ({ kind }) => kind).values()].map(([first]) => first))
  let length = 0
  for (const notice of all.toSorted((one, other) => Number(isHarm(other)) - Number(isHarm(one)))) {
    length += JSON.stringify(notice).length
    if (length > MAX_CHARACTERS) break
    kept.add(notice)
  }
  const fitting = all.filter((each) => kept.has(each))
  return fitting.length < all.length ? [...fitting, MORE] : all
}

/** Returns how much one of a job's counts has grown since a user last started the job. */
export function countSince({ counts, acceptedCounts = counts }: JsonObject, name: string): number {
  const countIn = (json: Json | undefined) => (isObject(json) && Number(json[name])) || 0
  return countIn(counts) - countIn(acceptedCounts)
}
