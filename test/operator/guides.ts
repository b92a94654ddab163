import { codeBlocks, codeSpans, readPage } from '../docs/markdown.ts'

/**
 * Returns the command of a guide that is `start` or else begins with it, with our words in place of
 * the example's. Throws if the guide has no such command, or the command lacks one of those words.
 */
export function commandOf(
  guide: string,
  start: string,
  ours: Readonly<Record<string, string | number>> = {},
): string {
  const page = readPage(`docs/operating/${guide}.md`)
  const lines = codeBlocks(page)
    .flatMap(({ lines }) => lines)
    .map((each) => each.split(/ [#<] /)[0]!.trim())
  const line = lines.includes(start)
    ? start
    : [...lines, ...codeSpans(page)].find((each) => each.startsWith(start))
  if (line === undefined) throw new Error(`${guide}.md has no command "${start}"`)
  const words = line.split(/\s+/)
  const missing = Object.keys(ours).find((word) => !words.includes(word))
  if (missing !== undefined) throw new Error(`"${line}" in ${guide}.md lacks "${missing}"`)
  return words.map((word) => ours[word] ?? word).join(' ')
}
