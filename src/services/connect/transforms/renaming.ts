/** Renames with a regular expression and a replacement in Java's syntax, in linear time. */
import { keepNewest } from '../../../base/keep-newest.ts'
import { compileRe2, RE2JSException } from '../../../base/re2.ts'
import { ConnectError } from '../errors.ts'
import type { Config, Problem } from '../plugins/definition.ts'

/** The names of the config keys that hold the pattern and the replacement. */
export type RenamingKeys = readonly [regex: string, replacement: string]

const MAX_NAMES = 10_000
const MAX_KEPT_LENGTH = 249
const MAX_GROUP_DIGITS = 5
const PARTS = /\\(.?)|\$(?:\{(\w+)\}|(\d+))?|[^\\$]+/gs

class InvalidRenaming extends ConnectError {
  readonly key: string

  constructor(key: string, message: string) {
    super(message)
    this.key = key
  }
}

export function checkRenaming(config: Config, keys: RenamingKeys): Problem[] {
  try {
    makeRenamer(config, keys)
    return []
  } catch (error) {
    if (error instanceof InvalidRenaming) return [{ key: error.key, message: error.message }]
    throw error
  }
}

/** Returns a function that renames what the pattern matches whole, and keeps other names. */
export function makeRenamer(config: Config, keys: RenamingKeys): (name: string) => string {
  const [regexKey, replacementKey] = keys
  const pattern = compiled(regexKey, config[regexKey] ?? '')
  const named: Readonly<Record<string, number>> = pattern.namedGroups()
  const refuse = (cause: string) => new InvalidRenaming(replacementKey, `The replacement ${cause}.`)
  const parts = [...(config[replacementKey] ?? '').matchAll(PARTS)].flatMap(
    ([text, escaped, name, digits]): (string | number)[] => {
      if (escaped === '' || text === '$') throw refuse(`has a ${text} by itself: write \\${text}`)
      if (name !== undefined) {
        if (!Object.hasOwn(named, name)) throw refuse(`names ${text}, which is no group`)
        return [named[name] ?? 0]
      }
      if (digits === undefined) return [escaped ?? text]
      // As in Java, `$12` uses as many digits as form the number of an existing group.
      let length = Math.min(digits.length, digits.search(/[^0]|$/) + MAX_GROUP_DIGITS)
      while (length > 0 && Number(digits.slice(0, length)) > pattern.groupCount()) length--
      if (length === 0) throw refuse(`names ${text}, but the pattern has fewer groups`)
      return [Number(digits.slice(0, length)), digits.slice(length)]
    },
  )
  return memoizeByName((name) => {
    const match = pattern.matcher(name)
    // Java replaces the first match, which may be shorter than the whole one.
    if (!pattern.matches(name) || !match.find()) return name
    const texts = parts.map((part) => (typeof part === 'string' ? part : (match.group(part) ?? '')))
    return texts.join('') + name.slice(match.end())
  })
}

/** Returns a function that tests whether the pattern in this key matches a whole name. */
export function makeMatcher(config: Config, key: string): (name: string) => boolean {
  const pattern = compiled(key, config[key] ?? '')
  return memoizeByName((name) => pattern.matches(name))
}

/** Caches the results of a function for recent topic names. */
export function memoizeByName<Result>(derive: (name: string) => Result): (name: string) => Result {
  const known = new Map<string, Result>()
  return (name) => {
    if (name.length > MAX_KEPT_LENGTH) return derive(name)
    if (known.size > MAX_NAMES) keepNewest(known, MAX_NAMES / 2)
    return known.getOrInsertComputed(name, () => derive(name))
  }
}

function compiled(key: string, text: string) {
  try {
    return compileRe2(text)
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    const rule = "Expected RE2's syntax, which is Java's without lookaround and backreferences"
    throw new InvalidRenaming(key, `${rule}: ${error.message}`)
  }
}
