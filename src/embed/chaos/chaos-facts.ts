// Adds up what chaos has done on a broker and on those of its admin port, and judges the whole.
import type { ChaosKind } from '../../config/chaos-kinds.ts'
import type { ChaosDelivery, ChaosEvent, ChaosReport } from '../contract/chaos-report.ts'
import { SPARED, WARNINGS } from './notes.ts'

export const MAX_EVENTS = 100_000
const EVENTS_OF_KIND = 100
/** The most names that one sentence of the report has. */
const NAMES_OF_SENTENCE = 5
/** The reasons for which a group that was sent records owes no repeat. */
const EXEMPTIONS: readonly string[] = [
  SPARED.transactions,
  SPARED.ownProtocol,
  SPARED.otherProcesses,
]

/** A sentence about a client, a group or a topic. */
export interface Statement {
  readonly name: string
  readonly sentence: string
}

/** What a report is made from. It has all events that are remembered. */
export interface ChaosFacts extends Omit<ChaosReport, 'spared' | 'untested' | 'warnings'> {
  readonly kinds: readonly ChaosKind[]
  readonly unusedPatterns: readonly string[]
  /** True if a record has been repeated under `redelivery`, also before a reset. */
  readonly hasRepeated: boolean
  readonly spared: readonly Statement[]
  readonly untested: readonly Statement[]
  readonly warnings: readonly Statement[]
}

export function named(noun: string, name: string): string {
  return `${noun} ${JSON.stringify(name)}`
}

export function sumOfFacts(one?: ChaosFacts, other?: ChaosFacts): ChaosFacts | undefined {
  if (one === undefined || other === undefined) return one ?? other
  const counts = { ...one.counts }
  for (const [kind, count] of Object.entries(other.counts))
    counts[kind] = (counts[kind] ?? 0) + count
  const events = [...one.events, ...other.events].sort((first, second) =>
    first.time.localeCompare(second.time),
  )
  const newest = <Entry>(older: readonly Entry[], newer: readonly Entry[]) =>
    [...older, ...newer].slice(-MAX_EVENTS)
  return {
    seed: one.seed,
    kinds: [...new Set([...one.kinds, ...other.kinds])],
    counts,
    events: events.slice(-MAX_EVENTS),
    subjects: newest(one.subjects, other.subjects),
    deliveries: newest(one.deliveries, other.deliveries),
    unusedPatterns: one.unusedPatterns.filter((pattern) => other.unusedPatterns.includes(pattern)),
    hasRepeated: one.hasRepeated || other.hasRepeated,
    spared: newest(one.spared, other.spared),
    untested: newest(one.untested, other.untested),
    warnings: newest(one.warnings, other.warnings),
    notes: [...new Set([...one.notes, ...other.notes])],
  }
}

export function reportOf(facts: ChaosFacts): ChaosReport {
  const { kinds, unusedPatterns, hasRepeated: _, ...rest } = facts
  const missing = kinds.filter((kind) => facts.counts[kind] === undefined)
  const unused = unusedPatterns.map((pattern) => ({
    name: named('pattern', pattern),
    sentence: WARNINGS.unusedPattern,
  }))
  return {
    ...rest,
    events: latestOfEachKind(facts.events, EVENTS_OF_KIND),
    spared: sentences(facts.spared),
    untested: [
      ...(missing.length > 0 ? [`${missing.join(', ')}: no such event happened.`] : []),
      ...sentences(facts.untested),
    ],
    warnings: [
      ...sentences([...unused, ...facts.warnings]),
      ...(kinds.includes('redelivery') ? missedRedeliveries(facts) : []),
    ],
  }
}

/** Returns the deliveries of which `redelivery` has yet to repeat a record. */
export function unfinishedDeliveries({ deliveries, spared }: ChaosFacts): ChaosDelivery[] {
  const exempt = new Set(spared.flatMap((it) => (EXEMPTIONS.includes(it.sentence) ? it.name : [])))
  return deliveries.filter(
    ({ group, records, repeated }) => repeated < records && !exempt.has(named('group', group)),
  )
}

/** Names the groups that have not got every record twice, unless the report has a reason. */
function missedRedeliveries(facts: ChaosFacts): string[] {
  if (facts.deliveries.length === 0 && !facts.hasRepeated) return [WARNINGS.noDelivery]
  const explained = new Set(facts.warnings.map(({ name }) => name))
  const names = unfinishedDeliveries(facts).map(({ group }) => named('group', group))
  return sentences(
    names
      .filter((name) => !explained.has(name))
      .map((name) => ({ name, sentence: WARNINGS.notRepeated })),
  )
}

function sentences(statements: readonly Statement[]): string[] {
  return [...Map.groupBy(statements, ({ sentence }) => sentence)].map(([sentence, equal]) => {
    const names = [...new Set(equal.map(({ name }) => name))]
    const more = names.length - NAMES_OF_SENTENCE
    return `${names.slice(0, NAMES_OF_SENTENCE).join(', ')}${more > 0 ? ` and ${more} more` : ''}: ${sentence}`
  })
}

export function latestOfEachKind(events: readonly ChaosEvent[], count: number): ChaosEvent[] {
  const seen = new Map<string, number>()
  const isAmongLatest = ({ kind }: ChaosEvent) => {
    const later = seen.get(kind) ?? 0
    seen.set(kind, later + 1)
    return later < count
  }
  return events.toReversed().filter(isAmongLatest).reverse()
}
