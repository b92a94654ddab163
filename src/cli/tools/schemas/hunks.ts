import { type DiffLine, lineDiff } from '../../../services/console/page/schema/line-diff.ts'

const CONTEXT = 3
const SIGNS = { same: ' ', removed: '-', added: '+' } as const

interface Hunk {
  /** The number of the hunk's first line in the old text and in the new one. */
  readonly from: number
  readonly to: number
  readonly lines: DiffLine[]
}

/** Formats the differences between two texts with some lines around them, as `diff -u` does. */
export function hunksOf(before: string, after: string): string[] {
  const diff = lineDiff(before, after)
  const isShown = (at: number) =>
    diff.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some(({ change }) => change !== 'same')
  const hunks: Hunk[] = []
  let [from, to] = [1, 1]
  for (const [at, line] of diff.entries()) {
    if (isShown(at)) {
      if (at === 0 || !isShown(at - 1)) hunks.push({ from, to, lines: [] })
      hunks.at(-1)?.lines.push(line)
    }
    if (line.change !== 'added') from++
    if (line.change !== 'removed') to++
  }
  return hunks.flatMap(textOf)
}

function textOf({ from, to, lines }: Hunk): string[] {
  const without = (other: string) => lines.filter(({ change }) => change !== other).length
  const head = `@@ -${from},${without('added')} +${to},${without('removed')} @@`
  return [head, ...lines.map(({ change, text }) => SIGNS[change] + text)]
}
