export interface DiffLine {
  readonly text: string
  readonly change: 'same' | 'removed' | 'added'
}

/**
 * Limits the table of a comparison. Beyond it, all lines between the common ends count as changed.
 */
const MAX_CELLS = 16_000_000

/** Compares texts line by line, ignoring a comma at the end of a line. */
export function lineDiff(before: string, after: string): readonly DiffLine[] {
  const [olds, news] = [before.split('\n'), after.split('\n')]
  const keyOf = (line: string) => line.replace(/,$/, '')
  const [oldKeys, newKeys] = [olds.map(keyOf), news.map(keyOf)]
  const shorter = Math.min(olds.length, news.length)
  let start = 0
  while (start < shorter && oldKeys[start] === newKeys[start]) start++
  let end = 0
  while (start + end < shorter && oldKeys.at(-1 - end) === newKeys.at(-1 - end)) end++
  const middle = (keys: readonly string[]) => keys.slice(start, keys.length - end)
  const changes = [
    ...same(start),
    ...changesBetween(middle(oldKeys), middle(newKeys)),
    ...same(end),
  ]
  let [oldAt, newAt] = [0, 0]
  return changes.map((change) => {
    const old = change === 'added' ? undefined : olds[oldAt++]
    const text = change === 'removed' ? old : news[newAt++]
    return { change, text: text ?? '' }
  })
}

function same(count: number): DiffLine['change'][] {
  return Array.from({ length: count }, () => 'same')
}

/** Compares two lists of lines by their longest common subsequence. */
function changesBetween(olds: readonly string[], news: readonly string[]): DiffLine['change'][] {
  const width = news.length + 1
  if ((olds.length + 1) * width > MAX_CELLS) {
    return [...olds.map(() => 'removed' as const), ...news.map(() => 'added' as const)]
  }
  const lengths = new Uint16Array((olds.length + 1) * width)
  const from = (oldAt: number, newAt: number) => lengths[oldAt * width + newAt] ?? 0
  for (let oldAt = olds.length - 1; oldAt >= 0; oldAt--) {
    for (let newAt = news.length - 1; newAt >= 0; newAt--) {
      lengths[oldAt * width + newAt] =
        olds[oldAt] === news[newAt]
          ? from(oldAt + 1, newAt + 1) + 1
          : Math.max(from(oldAt + 1, newAt), from(oldAt, newAt + 1))
    }
  }
  const changes: DiffLine['change'][] = []
  for (let oldAt = 0, newAt = 0; oldAt < olds.length || newAt < news.length;) {
    const isRemoved =
      newAt === news.length ||
      (oldAt < olds.length && from(oldAt + 1, newAt) >= from(oldAt, newAt + 1))
    const change = olds[oldAt] === news[newAt] ? 'same' : isRemoved ? 'removed' : 'added'
    if (change !== 'added') oldAt++
    if (change !== 'removed') newAt++
    changes.push(change)
  }
  return changes
}
