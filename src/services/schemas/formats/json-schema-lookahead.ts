/** An escape, a class, the start of a lookahead, or one character. */
const TOKENS = /\\.|\[(?:\\.|[^\\\]])*\]?|\(\?[=!]|./gs

/**
 * Turns `^(?=a)(?!b)c` into patterns that RE2 can run: `^a` and `^c` must match, and `^b` must not.
 * Zod and Pydantic write such patterns for email addresses and decimals. Others stay as they are.
 */
export function withoutLookahead(pattern: string): { wanted: string[]; unwanted: string[] } {
  const whole = { wanted: [pattern], unwanted: [] }
  if (!/^\^\(\?[=!]/.test(pattern)) return whole
  const [wanted, unwanted]: [string[], string[]] = [[], []]
  let [depth, restStart] = [0, 1]
  for (const { 0: token, index } of pattern.matchAll(TOKENS)) {
    if (token.startsWith('(')) depth++
    else if (token === '|' && depth === 0) return whole
    else if (token === ')' && --depth === 0) {
      const opening = pattern.slice(restStart, restStart + 3)
      const list = opening === '(?=' ? wanted : opening === '(?!' ? unwanted : undefined
      if (list === undefined) continue
      list.push(`^(?:${pattern.slice(restStart + 3, index)})`)
      restStart = index + 1
    }
  }
  const rest = pattern.slice(restStart)
  // A quantifier here would repeat the last lookahead, so such a pattern is left as it is.
  return /^[*+?{]/.test(rest) ? whole : { wanted: [...wanted, `^${rest}`], unwanted }
}
