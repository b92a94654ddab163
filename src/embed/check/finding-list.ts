import type { Finding } from './findings.ts'
import { explain, type Library } from './remedies.ts'
import { type Observation, withoutCounter } from './rule.ts'

/** The most different findings of one kind. Each kind has its own, so advice displaces no fault. */
export const MAX_FINDINGS = 200

interface Entry {
  readonly observation: Observation
  readonly isAllowed: boolean
  count: number
}

/** Merges equal observations, and knows which are allowed. */
export class FindingList {
  readonly #allow: ReadonlySet<string>
  readonly #entries: Map<string, Entry>
  readonly #counts: Map<string, number>
  /** The allowances that have matched a finding. */
  readonly used: Set<string>
  hasOverflowed: boolean

  /** Begins with a copy of what `earlier` has. */
  constructor(allow: ReadonlySet<string>, earlier?: FindingList) {
    this.#allow = allow
    const entries = earlier === undefined ? [] : [...earlier.#entries]
    this.#entries = new Map(entries.map(([key, entry]) => [key, { ...entry }]))
    this.#counts = new Map(earlier === undefined ? [] : earlier.#counts)
    this.used = new Set(earlier?.used)
    this.hasOverflowed = earlier?.hasOverflowed ?? false
  }

  add(observation: Observation): void {
    const { kind, clientId, topic, group, isAdvice = false } = observation
    const names = [clientId, topic, group].flatMap((name) => (name ? `${kind}:${name}` : []))
    const matches = [kind, ...names].filter((each) => this.#allow.has(each))
    for (const match of matches) this.used.add(match)
    const isAllowed = matches.length > 0
    const sort = `${kind} ${isAdvice} ${isAllowed}`
    const key = JSON.stringify([sort, withoutCounter(clientId), topic, group])
    const [known, count = 0] = [this.#entries.get(key), this.#counts.get(sort)]
    if (known !== undefined) known.count++
    else if (count >= MAX_FINDINGS) this.hasOverflowed = true
    else {
      this.#entries.set(key, { observation, isAllowed, count: 1 })
      this.#counts.set(sort, count + 1)
    }
  }

  /** Returns the findings, with the faults first. */
  findings(libraryOf: (clientId: string | null) => Library | undefined): Finding[] {
    const findings = [...this.#entries.values()].map(
      ({ observation, isAllowed, count }): Finding => {
        const { kind, clientId, topic, group, what, isAdvice } = observation
        const severity = isAdvice ? 'advice' : 'fault'
        const where = {
          ...(topic === undefined ? {} : { topic }),
          ...(group === undefined ? {} : { group }),
        }
        const texts = { what, ...explain(kind, libraryOf(clientId)) }
        return { kind, severity, isAllowed, clientId, ...where, count, ...texts }
      },
    )
    return findings.sort((one, other) => other.severity.localeCompare(one.severity))
  }
}
