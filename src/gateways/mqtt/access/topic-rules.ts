import type { TopicRule } from '../../../config/keys/mqtt.ts'
import { covers } from '../model/filters.ts'

/** A user name or client id with one of these characters would reach the topics of others. */
const NOT_ONE_LEVEL = /[+#/]/

/** The topics to which a device is confined: the rules, with its user name and client id. */
export class OwnTopics {
  readonly #readable: (readonly string[])[] = []
  readonly #writable: (readonly string[])[] = []

  /** A rule is skipped if the user name or client id in it is missing, or is not one level. */
  constructor(rules: readonly TopicRule[], userName: string | undefined, clientId: string) {
    const names: Record<string, string | undefined> = { '%u': userName, '%c': clientId }
    for (const { filter, mayRead, mayWrite } of rules) {
      let isUsable = true
      const own = filter.replace(/%[uc]/g, (placeholder, at: number) => {
        const name = names[placeholder] ?? ''
        // `%u/#` must not become `$SYS/#`.
        const isReserved = at === 0 && name.startsWith('$')
        if (name === '' || NOT_ONE_LEVEL.test(name) || isReserved) isUsable = false
        return name
      })
      if (!isUsable) continue
      const levels = own.split('/')
      if (mayRead) this.#readable.push(levels)
      if (mayWrite) this.#writable.push(levels)
    }
  }

  /** True if one rule lets the client read this topic, or all topics that match this filter. */
  mayRead(filter: string): boolean {
    return isCovered(filter, this.#readable)
  }

  mayWrite(topic: string): boolean {
    return isCovered(topic, this.#writable)
  }
}

function isCovered(filter: string, rules: readonly (readonly string[])[]): boolean {
  const levels = filter.split('/')
  return rules.some((rule) => covers(rule, levels))
}
