/** Matches strings, quoted names and comments. An unfinished one extends to the text's end. */
export const QUOTED = /'[^']*'?|"[^"]*"?|--[^\n\r]*|\/\*[\s\S]*?(?:\*\/|$)|(?:`[^`]*`?)+/g

const MAX_BEFORE_SELECT = 2000

const OF_FLINK = [
  /\bwatermark\s+for\b|\bdescriptor\s*\(|\bfor\s+system_time\b|\bnot\s+enforced\b/,
  /(\bwith\s*\(|(^|;)\s*set)\s*''\s*=/,
  /\btable\s+\w+\s+like\b/,
]

/**
 * Whether a script is meant as a continuous query. It then has words of Flink's dialect, selects
 * into a table that it does not create, or reads one that it declares and never fills. It need not
 * be valid.
 */
export function isContinuous(text: string): boolean {
  const bare = text.toLowerCase().replace(QUOTED, (quoted) => {
    if (/^["`]/.test(quoted)) return ` ${quoted.slice(1, -1).replace(/\W/g, '_')} `
    return quoted.startsWith("'") ? "''" : ' '
  })
  if (OF_FLINK.some((sign) => sign.test(bare))) return true
  const namesIn = (pattern: RegExp) => new Set([...bare.matchAll(pattern)].map(([, name]) => name))
  const created = namesIn(/\btable\s+(?:if\s+not\s+exists\s+)?([\w.]+)/g)
  const declared = namesIn(/\btable\s+(?:if\s+not\s+exists\s+)?([\w.]+)\s*\(/g)
  const filled = namesIn(/\b(?:into|copy)\s+([\w.]+)/g)
  const read = namesIn(/\b(?:from|join)\s+([\w.]+)/g)
  return (
    selectedInto(bare).some((name) => !created.has(name)) ||
    [...declared].some((name) => read.has(name) && !filled.has(name))
  )
}

/** Returns the tables after `INSERT INTO` that a `SELECT` follows closely in their statement. */
function selectedInto(bare: string): string[] {
  const names: string[] = []
  const waiting: { name: string; end: number }[] = []
  const words = /\binsert\s+into\s+([\w.]+)|\bselect\b|;/g
  for (const { 0: word, 1: name, index } of bare.matchAll(words)) {
    if (name !== undefined) waiting.push({ name, end: index + word.length })
    for (const table of name === undefined ? waiting.splice(0) : []) {
      if (word === 'select' && index - table.end <= MAX_BEFORE_SELECT) names.push(table.name)
    }
  }
  return names
}
