import { isObject, type Json, type JsonObject } from '../../base/json/json.ts'
import { isHarm, type Notice, noticeOf } from '../notices/notice.ts'
import type { Job } from './job.ts'

/** Limits the notices of a status, which is stored every second. The first of each kind is free. */
const MAX_CHARACTERS = 16 * 1024
const MAX_TEXT_CHARACTERS = 4_000
const MAX_ACCEPTED = 50
const MORE = noticeOf('advice', {
  subject: 'this status',
  text: 'The log has more warnings.',
  until: 'the other notices are fewer',
  isRechecked: true,
})

/**
 * Hands a job's notices from one worker to the next, since their cause may not occur again. A user
 * who stops, changes or restarts the job ends them. Accepted ones that are found again are advice.
 */
export class KeptNotices {
  readonly #lead: string
  readonly #fields: JsonObject
  #earlier: readonly Notice[]
  /** The accepted notices, each with whether this worker has reported it. */
  readonly #accepted: Map<string, boolean>

  /** `last` is the previous worker's progress. `lead` begins the text of each of its `notices`. */
  constructor(job: Job, last: JsonObject, notices: readonly Notice[], lead: string) {
    const { generation, noticesFrom = generation, acceptedIn = 0 } = job
    const isSame = Number(last['generation']) >= noticesFrom
    const before = Array.isArray(last['accepted']) ? last['accepted'].map(String) : []
    const added = acceptedIn > Number(last['generation']) ? notices : []
    const accepted = [...before, ...added.filter((it) => it.isRechecked && isHarm(it)).map(idOf)]
    this.#accepted = new Map(accepted.slice(-MAX_ACCEPTED).map((id) => [id, false]))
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
    const notices = limited([...this.#withAccepted(present), ...earlier])
    return { ...this.#fields, accepted: [...this.#accepted.keys()], notices }
  }

  /** Turns accepted notices into advice. One that has ended alerts again when it returns. */
  #withAccepted(present: readonly Notice[]): Notice[] {
    for (const [id, wasReported] of this.#accepted) {
      if (present.some((notice) => idOf(notice) === id)) this.#accepted.set(id, true)
      else if (wasReported) this.#accepted.delete(id)
    }
    return present.map((notice) =>
      this.#accepted.has(idOf(notice))
        ? { ...notice, kind: 'advice', severity: 'info', choices: [], until: 'its cause is gone' }
        : notice,
    )
  }
}

function idOf({ text, occurrence = '' }: Notice): string {
  return text + occurrence
}

/** Keeps one notice of each kind, so that none hides another's alert, and then harms first. */
function limited(all: readonly Notice[]): readonly Notice[] {
  const kept = new Set([...Map.groupBy(all, ({ kind }) => kind).values()].map(([first]) => first))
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
