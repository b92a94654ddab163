import { keepNewest } from '../../base/keep-newest.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import type { ChaosKind } from '../../config/chaos-kinds.ts'
import type { Clock } from '../../env/env.ts'
import { dateAt } from '../../env/node/date-at.ts'
import type { ChaosDelivery, ChaosEvent, ChaosSubject } from '../contract/chaos-report.ts'
import { type ChaosFacts, MAX_EVENTS, named, type Statement } from './chaos-facts.ts'

export const MAX_NAMES = 10_000

/** The most characters of a name or text that are kept. */
const MAX_TEXT = 500

type Mutable<Fields> = { -readonly [Name in keyof Fields]: Fields[Name] }

interface Delivery extends Mutable<ChaosDelivery> {
  /** How many of the repeated records the group has committed, once it commits in this topic. */
  committed?: number
}

/** The group and the topic that an event concerns, as far as it has them. */
export interface Place {
  readonly group?: string | undefined
  readonly topic?: string | undefined
}

/** Sentences that each hold for several clients, groups or topics. */
class Sentences {
  readonly #names = new Map<string, Set<string>>()

  add(noun: string, name: string | null, sentence: string): void {
    const names = this.#names.getOrInsertComputed(sentence, () => new Set())
    if (names.size < MAX_NAMES) names.add(named(noun, shortened(name ?? '')))
  }

  all(): Statement[] {
    return [...this.#names].flatMap(([sentence, names]) =>
      [...names].map((name) => ({ name, sentence })),
    )
  }
}

/** What chaos has done, and has left undone, since the last reset. */
export class ChaosLog {
  readonly spared = new Sentences()
  readonly untested = new Sentences()
  readonly warnings = new Sentences()
  readonly #clock: Clock
  readonly #startMs: number
  readonly #counts: Record<string, number> = {}
  readonly #events = new Set<ChaosEvent>()
  readonly #subjects = new Map<string, Mutable<ChaosSubject>>()
  readonly #deliveries = new Map<string, Delivery>()
  readonly #notes = new Set<string>()

  constructor(clock: Clock) {
    this.#clock = clock
    this.#startMs = clock.monotonicMs()
  }

  record(kind: ChaosKind, by: Pick<RequestContext, 'clientId'>, place: Place, text: string): void {
    const atMs = Math.round(this.#clock.monotonicMs() - this.#startMs)
    const time = dateAt(this.#clock.now()).toISOString()
    const group = place.group === undefined ? undefined : { group: shortened(place.group) }
    const topic = place.topic === undefined ? undefined : { topic: shortened(place.topic) }
    this.#counts[kind] = (this.#counts[kind] ?? 0) + 1
    const clientId = shortened(by.clientId ?? '')
    this.#events.add({ atMs, time, kind, clientId, ...group, ...topic, text: shortened(text) })
    if (this.#events.size > MAX_EVENTS) this.note(`Chaos remembers the last ${MAX_EVENTS} events.`)
    keepNewest(this.#events, MAX_EVENTS)
    const name = group ?? topic
    const make = (): ChaosSubject => ({ ...name, counts: {}, firstTime: time, lastTime: time })
    const subject = this.#entry<Mutable<ChaosSubject>>(this.#subjects, JSON.stringify([name]), make)
    subject.counts = { ...subject.counts, [kind]: (subject.counts[kind] ?? 0) + 1 }
    subject.lastTime = time
  }

  /** Counts records that a group is sent for the first time, and again. */
  countDelivery(groupId: string, topic: string, records: number, repeated: number): void {
    const group = shortened(groupId)
    const make = () => ({ group, topic, records: 0, repeated: 0 })
    const delivery = this.#entry(this.#deliveries, `${topic} ${group}`, make)
    delivery.records += records
    delivery.repeated += repeated
  }

  /** Counts records that a group has committed after their repeat. From now on only these count. */
  countCommit(groupId: string, topic: string, count: number): void {
    const delivery = this.#deliveries.get(`${topic} ${shortened(groupId)}`)
    if (delivery !== undefined) delivery.committed = (delivery.committed ?? 0) + count
  }

  #entry<Entry>(entries: Map<string, Entry>, key: string, make: () => Entry): Entry {
    const entry = entries.getOrInsertComputed(key, make)
    if (entries.size > MAX_NAMES)
      this.note(`The report has the last ${MAX_NAMES} groups and topics.`)
    keepNewest(entries, MAX_NAMES)
    return entry
  }

  note(text: string): void {
    this.#notes.add(text)
  }

  facts(): Omit<ChaosFacts, 'seed' | 'kinds' | 'unusedPatterns' | 'hasRepeated'> {
    return {
      counts: { ...this.#counts },
      events: [...this.#events],
      subjects: [...this.#subjects.values()].map((subject) => ({ ...subject })),
      deliveries: [...this.#deliveries.values()].map(({ committed, ...delivery }) => ({
        ...delivery,
        repeated: committed ?? delivery.repeated,
      })),
      spared: this.spared.all(),
      untested: this.untested.all(),
      warnings: this.warnings.all(),
      notes: [...this.#notes],
    }
  }
}

function shortened(text: string): string {
  // A slice would keep the whole text in memory.
  return text.length > MAX_TEXT ? `${Buffer.from(text.slice(0, MAX_TEXT))}…` : text
}
