// Tells which names of topics, groups and clients stand for the same thing.

/** A UUID, a long number such as a timestamp, or eight mixed digits and letters a to f. */
const RANDOM = /^(?:[\da-f]{8}-[\da-f]{4}-|\d{10}|(?=\d{0,7}[a-f])(?=[a-f]{0,7}\d)[\da-f]{8})/

/** Returns the name up to the first separator after which it looks random, if there is one. */
export function beforeRandomPart(name: string): string | undefined {
  for (const { index } of name.matchAll(/[-_.:]/g)) {
    if (RANDOM.test(name.slice(index + 1, index + 15))) return name.slice(0, index + 1)
  }
  return undefined
}

/** Returns a pattern for the name in this run and the next: its random end becomes `*`. */
export function patternOf(name: string): string {
  if (RANDOM.test(name)) return '*'
  const stem = beforeRandomPart(name) ?? name
  // A timestamp may follow a word without a separator.
  const number = stem.search(/\d{10}/)
  if (number >= 0) return `${stem.slice(0, number)}*`
  return stem === name ? name : `${stem}*`
}

/** Removes the number that Java and kafka-python count up in the default id of each producer. */
export function withoutCounter(clientId: string | null): string {
  const id = clientId ?? ''
  const stem = id.slice(0, id.lastIndexOf('-'))
  return stem.endsWith('producer') && /^-\d+$/.test(id.slice(stem.length)) ? stem : id
}

/** Returns the words and numbers of a topic's name, in lower case. */
export function wordsOf(name: string): string[] {
  const parts = name.replace(/([a-z])([A-Z])/g, '$1-$2').toLowerCase()
  return parts.match(/[a-z]+|\d+/g) ?? []
}

/**
 * Reports whether two names, given by `wordsOf`, differ only in case and separators, or in the
 * plural or a typo of one word. Names that differ in a number or in a whole word are both meant.
 */
export function isNearMiss(one: readonly string[], other: readonly string[]): boolean {
  if (one.length !== other.length) {
    return (
      one.join('') === other.join('') && `${one.filter(isNumber)}` === `${other.filter(isNumber)}`
    )
  }
  const at = one.findIndex((word, index) => word !== other[index])
  if (at < 0) return true
  if (one.findLastIndex((word, index) => word !== other[index]) !== at) return false
  const [short, long] = [one[at]!, other[at]!].sort((a, b) => a.length - b.length)
  return !isNumber(short!) && (isPlural(short!, long!) || isTypo(short!, long!))
}

function isNumber(word: string): boolean {
  return /^\d/.test(word)
}

function isPlural(word: string, plural: string): boolean {
  const stem = word.endsWith('y') ? `${word.slice(0, -1)}i` : word
  return word.length >= 3 && (plural === `${word}s` || plural === `${stem}es`)
}

/**
 * Reports whether two letters are swapped, or one is missing or wrong. Many real words differ in
 * one letter, so that does not count in a short word, or at either end, as in create and created.
 */
function isTypo(short: string, long: string): boolean {
  const at = [...long].findIndex((letter, index) => letter !== short[index])
  if (at === 0 || at === long.length - 1) return false
  if (short.length < long.length) return long.length >= 6 && short.slice(at) === long.slice(at + 1)
  const swapped = `${long[at + 1]}${long[at]}${long.slice(at + 2)}`
  if (short.slice(at) === swapped) return long.length >= 5
  return long.length >= 8 && short.slice(at + 1) === long.slice(at + 1)
}
