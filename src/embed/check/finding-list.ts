import { matchesPattern } from '../../base/name-pattern.ts'
import { dateAt } from '../../env/node/date-at.ts'
import type { Finding } from '../contract/findings.ts'
import { patternOf, withoutCounter } from './names.ts'
import { explain, type Library } from './remedies.ts'
import type { Observation } from './rule.ts'

/** The most different findings of one kind. Each kind has its own, so advice displaces no fault. */
export const MAX_FINDINGS = 200

/** What the user has said about findings, each as KIND or KIND:PATTERN. */
export interface Choices {
  readonly allow: readonly string[]
  readonly fail: readonly string[]
}

type Identity = Pick<Finding, 'kind' | 'severity' | 'isAllowed' | 'clientId'> &
  Pick<Observation, 'topic' | 'group'>

/** Returns a text that is the same for findings that are merged. */
export function identityOf({
  kind,
  severity,
  isAllowed,
  clientId,
  topic,
  group,
}: Identity): string {
  // Duplicates come from the settings of a producer, whichever topics it writes.
  const names = [withoutCounter(clientId), kind === 'duplicates' ? undefined : topic, group]
  return JSON.stringify([kind, severity, isAllowed, ...names.map((it) => it && patternOf(it))])
}

export interface Entry extends Observation, Pick<Finding, 'severity' | 'isAllowed'> {
  readonly atMs: number
  count: number
}

/** Merges equal observations, and knows which fail the run. */
export class FindingList {
  readonly #choices: Choices
  readonly #entries: Map<string, Entry>
  readonly #counts: Map<string, number>
  /** The allowances that have matched a finding. */
  readonly used: Set<string>
  hasOverflowed: boolean

  /** Begins with a copy of what `earlier` has. */
  constructor(choices: Choices, earlier?: FindingList) {
    this.#choices = choices
    const entries = earlier === undefined ? [] : [...earlier.#entries]
    this.#entries = new Map(entries.map(([key, entry]) => [key, { ...entry }]))
    this.#counts = new Map(earlier === undefined ? [] : earlier.#counts)
    this.used = new Set(earlier?.used)
    this.hasOverflowed = earlier?.hasOverflowed ?? false
  }

  /** Returns the entry if the observation is the first of its finding. */
  add(observation: Observation, nowMs: number): Entry | undefined {
    const { kind, clientId, topic, group, isAdvice = false, atMs = nowMs } = observation
    const allowances = this.#choices.allow.filter((each) => covers(each, observation))
    for (const allowance of allowances) this.used.add(allowance)
    const isAllowed = allowances.length > 0
    const isFault = !isAdvice || this.#choices.fail.some((each) => covers(each, observation))
    const severity = isFault ? 'fault' : 'advice'
    const sort = `${kind} ${severity} ${isAllowed}`
    const key = identityOf({ kind, severity, isAllowed, clientId, topic, group })
    const [known, count = 0] = [this.#entries.get(key), this.#counts.get(sort)]
    if (known !== undefined) known.count++
    else if (count >= MAX_FINDINGS) this.hasOverflowed = true
    else {
      const entry: Entry = { ...observation, severity, isAllowed, atMs, count: 1 }
      this.#entries.set(key, entry)
      this.#counts.set(sort, count + 1)
      return entry
    }
    return undefined
  }

  /** Returns the findings, with the faults first. */
  findings(libraryOf: (clientId: string | null) => Library | undefined): Finding[] {
    const findings = [...this.#entries.values()].map((entry): Finding => {
      const { kind, severity, isAllowed, clientId, topic, group, count, what } = entry
      const where = {
        ...(topic === undefined ? {} : { topic }),
        ...(group === undefined ? {} : { group }),
      }
      const time = dateAt(entry.atMs).toISOString()
      const texts = { what, ...explain(kind, libraryOf(clientId)) }
      return { kind, severity, isAllowed, clientId, ...where, count, time, ...texts }
    })
    return findings.sort((one, other) => other.severity.localeCompare(one.severity))
  }
}

function covers(choice: string, { kind, clientId, topic, group }: Observation): boolean {
  if (!choice.startsWith(`${kind}:`)) return choice === kind
  const pattern = choice.slice(kind.length + 1)
  return [clientId, topic, group].some((name) => name && matchesPattern(pattern, name))
}
