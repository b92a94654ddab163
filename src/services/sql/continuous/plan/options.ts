import { didYouMean } from '../../../../base/nearest.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { durationMs } from '../../script/durations.ts'
import type { Option } from '../../script/script.ts'

/** The options of WITH or SET. A wrong value throws `SqlError`, and secrets are never quoted. */
export class Options {
  readonly #sql: SqlText
  readonly #given: readonly Option[]
  readonly #known = new Set<string>()

  constructor(sql: SqlText, given: readonly Option[]) {
    this.#sql = sql
    this.#given = given
  }

  find(key: string): Option | undefined {
    this.#known.add(key)
    return this.#given.findLast((option) => option.key === key)
  }

  /** Returns the parsed value of an option. `parse` returns undefined for a wrong text. */
  parsed<Value>(key: string, expected: string, parse: (text: string) => Value | undefined) {
    const option = this.find(key)
    const value = option && parse(option.value)
    if (option === undefined || value !== undefined) return value
    throw this.#sql.errorAt(option.at, `'${key}' must be ${expected}, not '${option.value}'`)
  }

  oneOf<const Word extends string>(key: string, ...words: readonly Word[]): Word | undefined {
    const expected = words.map((word) => `'${word}'`).join(' or ')
    return this.parsed(key, expected, (text) =>
      words.find((word) => word.toLowerCase() === text.toLowerCase()),
    )
  }

  flag(key: string): boolean | undefined {
    const word = this.oneOf(key, 'true', 'false')
    return word && word === 'true'
  }

  duration(key: string): number | undefined {
    return this.parsed(key, "a duration such as '30 s'", durationMs)
  }

  topic(key: string): string | undefined {
    const parse = (text: string) => (isTopicName(text) ? text : undefined)
    return this.parsed(key, 'the name of one topic', parse)
  }

  /** Refuses the first option that was never asked for, unless it matches `ignored`. */
  refuseOthers(what: string, ignored: RegExp): void {
    const other = this.#given.find(({ key }) => !this.#known.has(key) && !ignored.test(key))
    if (other === undefined) return
    const reason = `the ${what} '${other.key}' is not supported`
    throw this.#sql.errorAt(other.at, reason + didYouMean(other.key, this.#known))
  }
}

export function isTopicName(text: string): boolean {
  return /^(?!\.\.?$)[\w.-]{1,249}$/.test(text)
}
