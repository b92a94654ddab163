/** The most pairs of letters that are compared for one hint. This many take about 10 ms. */
const MAX_STEPS = 1_000_000

export const DID_YOU_MEAN = '; did you mean'

/** Returns `; did you mean WORD?` with the most similar word, or `otherwise` if none is close. */
export function didYouMean(word: string, known: Iterable<string>, otherwise = ''): string {
  let nearest: string | undefined
  let distance = Math.max(Math.min(2, Math.ceil(word.length / 3)), Math.floor(word.length / 5)) + 1
  let steps = 0
  for (const each of known) {
    if (Math.abs(each.length - word.length) >= distance) continue
    steps += word.length * each.length
    if (steps > MAX_STEPS) break
    const letters = editDistance(word, each)
    if (letters < distance) [nearest, distance] = [each, letters]
  }
  return nearest === undefined ? otherwise : `${DID_YOU_MEAN} ${nearest}?`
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
