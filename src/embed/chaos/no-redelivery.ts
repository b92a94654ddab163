// Turns what `redelivery` has left undone into findings, for `--check-fail no-redelivery`.
import { countWithNoun } from '../../base/plural.ts'
import type { Observation } from '../check/rule.ts'
import type { Finding } from '../contract/findings.ts'
import { type ChaosFacts, unfinishedDeliveries } from './chaos-facts.ts'

const kind = 'no-redelivery'

export function namesNoRedelivery(choice: string): boolean {
  return choice === kind || choice.startsWith(`${kind}:`)
}

/** Returns an observation for each group and topic with records that have yet to be repeated. */
export function owedRepeats(facts: ChaosFacts | undefined): Observation[] {
  if (!facts?.kinds.includes('redelivery')) return []
  return unfinishedDeliveries(facts).map(({ group, topic, records, repeated }) => {
    const what = `It was sent ${countWithNoun(records, 'record')}, and still owes the repeat of ${records - repeated}.`
    return { kind, clientId: null, group, topic, what, isAdvice: true }
  })
}

/** Returns the fault of a broker that has repeated nothing. No KIND:NAME could make it one. */
export function nothingRepeated(facts: ChaosFacts | undefined): Observation[] {
  if (facts?.hasRepeated) return []
  const what = facts?.kinds.includes('redelivery')
    ? 'No group has handled a record twice.'
    : 'The chaos of redelivery is off. --chaos-only redelivery turns it on.'
  return [{ kind, clientId: null, what }]
}

export function isNothingRepeated(finding: Finding): boolean {
  return finding.kind === kind && finding.group === undefined
}
