// Helpers for the pages of which `npm run docs` writes only a part.

/** The first column has text. The others are aligned right, unless `isText`. */
export function table(head: readonly string[], lines: readonly string[][], isText = false): string {
  const rule = head.map((_, column) => (column === 0 || isText ? '---' : '---:'))
  return [head, rule, ...lines].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

/** Replaces what stands between `<!--generated:NAME-->` and `<!--end-->`. */
export function withPart(page: string, [name, text]: readonly [string, string]): string {
  const mark = `<!--generated:${name}-->`
  const start = page.indexOf(mark)
  const end = page.indexOf('<!--end-->', start)
  if (start === -1 || end === -1) throw new Error(`a page lacks the marks of "${name}"`)
  return `${page.slice(0, start)}${mark}\n\n${text}\n\n${page.slice(end)}`
}
