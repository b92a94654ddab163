/** The most pairs of letters that are compared for one hint. This many take about 10 ms. */
const MAX_STEPS = 1_000_000
/** Shorter names, such as `name` and `game`, differ by one letter without being misspelt. */
const MIN_LETTERS = 5

export const DID_YOU_MEAN = '; did you mean'

/** Returns `; did you mean WORD?` with the most similar word, or `otherwise` if none is close. */
export function didYouMean(word: string, known: Iterable<string>, otherwise = ''): string {
  const nearest = nearestWord(word, known)
  return nearest === undefined ? otherwise : `${DID_YOU_MEAN} ${nearest}?`
}

/** Returns the most similar word, or undefined if each differs in more than `maxLetters`. */
export function nearestWord(
  word: string,
  known: Iterable<string>,
  maxLetters = Math.max(Math.min(2, Math.ceil(word.length / 3)), Math.floor(word.length / 5)),
): string | undefined {
  let nearest: string | undefined
  let distance = maxLetters + 1
  let steps = 0
  for (const each of known) {
    if (Math.abs(each.length - word.length) >= distance) continue
    steps += word.length * each.length
    if (steps > MAX_STEPS) break
    const letters = editDistance(word, each)
    if (letters < distance) [nearest, distance] = [each, letters]
  }
  return nearest
}

/**
 * True if two names differ at most in case, separators, one letter or the order of their letters.
 * Numbered names, such as `phone1` and `phone2`, are different ones.
 */
export function isMisspelling(wanted: string, found: string): boolean {
  const plain = (name: string) => name.replaceAll(/[\s_-]/g, '').toLowerCase()
  const [one, other] = [plain(wanted), plain(found)]
  if (one.length < MIN_LETTERS || Math.abs(one.length - other.length) > 1) return one === other
  if (one.replaceAll(/\D/g, '') !== other.replaceAll(/\D/g, '')) return false
  const sorted = (name: string) => [...name].sort().join('')
  return editDistance(one, other) <= 1 || sorted(one) === sorted(other)
}

function editDistance(from: string, to: string): number {
  let previous = Array.from({ length: to.length + 1 }, (_, index) => index)
  for (let i = 1; i <= from.length; i++) {
    const row = [i]
    for (let j = 1; j <= to.length; j++) {
      const kept = (previous[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1)
      row.push(Math.min(kept, (previous[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1))
    }
    previous = row
  }
  return previous[to.length] ?? 0
}
