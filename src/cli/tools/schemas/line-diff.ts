export interface DiffLine {
  readonly sign: ' ' | '-' | '+'
  readonly text: string
}

/** The memory for a comparison grows with the square of this. */
const MAX_CHANGES = 2_000
const CONTEXT = 3

/** Myers' shortest edit script. Beyond `MAX_CHANGES`, all lines count as replaced. */
export function lineDiff(before: readonly string[], after: readonly string[]): DiffLine[] {
  // For each number of changes, how far into `before` they get on each diagonal.
  const rounds: Int32Array[] = []
  for (let changes = 0; changes <= MAX_CHANGES; changes++) {
    const reach = new Int32Array(changes + 1)
    const last = rounds.at(-1)
    rounds.push(reach)
    for (let removals = 0; removals <= changes; removals++) {
      const shift = changes - 2 * removals
      let at = last === undefined ? 0 : stepInto(last, removals).at
      while (at < before.length && before[at] === after[at + shift]) at++
      reach[removals] = at
      if (at === before.length && at + shift === after.length) {
        return traced(rounds, removals, before, after)
      }
    }
  }
  return [...before.map(signed('-')), ...after.map(signed('+'))]
}

/** Chooses the better of the two ways from the round before. */
function stepInto(last: Int32Array, removals: number): { at: number; isRemoval: boolean } {
  const byAdding = last[removals] ?? -1
  const byRemoving = (last[removals - 1] ?? -2) + 1
  return { at: Math.max(byAdding, byRemoving), isRemoval: byRemoving > byAdding }
}

function traced(
  rounds: readonly Int32Array[],
  allRemovals: number,
  before: readonly string[],
  after: readonly string[],
): DiffLine[] {
  const parts: DiffLine[][] = []
  let removals = allRemovals
  for (let changes = rounds.length - 1; changes > 0; changes--) {
    const { at, isRemoval } = stepInto(rounds[changes - 1]!, removals)
    const text = isRemoval ? before[at - 1] : after[at + changes - 2 * removals - 1]
    parts.push(before.slice(at, rounds[changes]![removals]).map(signed(' ')))
    parts.push([{ sign: isRemoval ? '-' : '+', text: text ?? '' }])
    if (isRemoval) removals--
  }
  parts.push(before.slice(0, rounds[0]![0]).map(signed(' ')))
  return parts.reverse().flat()
}

function signed(sign: DiffLine['sign']): (text: string) => DiffLine {
  return (text) => ({ sign, text })
}

/** Formats the changes with some lines around them, as `diff -u` does. */
export function hunksOf(diff: readonly DiffLine[]): string[] {
  const isNear = (at: number) =>
    diff.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some(({ sign }) => sign !== ' ')
  const hunks: { from: number; to: number; end: number; lines: DiffLine[] }[] = []
  let [from, to] = [1, 1]
  for (const [at, line] of diff.entries()) {
    if (isNear(at)) {
      if (hunks.at(-1)?.end !== at) hunks.push({ from, to, end: at, lines: [] })
      hunks.at(-1)!.lines.push(line)
      hunks.at(-1)!.end++
    }
    if (line.sign !== '+') from++
    if (line.sign !== '-') to++
  }
  return hunks.flatMap(({ from, to, lines }) => {
    const without = (other: string) => lines.filter(({ sign }) => sign !== other).length
    const head = `@@ -${from},${without('+')} +${to},${without('-')} @@`
    return [head, ...lines.map(({ sign, text }) => sign + text)]
  })
}
