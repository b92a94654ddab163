/** Comments, texts, quoted names, words, and any other character. */
const TOKEN = /--[^\n]*|'[^']*'?|"[^"]*"?|[\p{L}\p{N}_]+|\S/gu
const AGGREGATE =
  /^(count|count_star|count_if|countif|sum|fsum|avg|mean|min|max|median|mode|product|stddev\w*|var_\w+|variance|quantile\w*|approx_\w+|arg_m(in|ax)|m(in|ax)_by)$/
const ENDS_OF_ITEMS = new Set([',', ')', ';', 'from', 'group', 'order'])

/** The text within a pair of parentheses, or outside all of them. */
interface Level {
  /** Whether a SELECT list is being read. Otherwise commas separate arguments. */
  isList: boolean
  /** Whether the current item has an aggregate. */
  hasAggregate: boolean
}

/**
 * Returns a test of whether a column has a figure that the query computes for each group, such as a
 * count. Its type does not tell, since the key of a group may be a number too.
 */
export function measuresIn(sql: string): (column: string) => boolean {
  const tokens = [...tokensOf(sql), ';']
  const aliases = new Set<string>()
  const outer: Level[] = []
  let level: Level = { isList: false, hasAggregate: false }
  for (const [at, token] of tokens.entries()) {
    if (level.isList && ENDS_OF_ITEMS.has(token)) {
      if (level.hasAggregate) aliases.add(tokens[at - 1]?.replaceAll('"', '') ?? '')
      level = { isList: token === ',', hasAggregate: false }
    }
    if (token === 'select') level = { isList: true, hasAggregate: false }
    level.hasAggregate ||= isAggregate(tokens, at)
    if (token === '(') {
      outer.push(level)
      level = { isList: false, hasAggregate: false }
    } else if (token === ')') {
      const { hasAggregate } = level
      level = outer.pop() ?? level
      level.hasAggregate ||= hasAggregate
    }
  }
  return (column) => {
    // A column without an alias is named by its expression.
    const own = tokensOf(column)
    return aliases.has(column.toLowerCase()) || own.some((_, at) => isAggregate(own, at))
  }
}

function tokensOf(sql: string): string[] {
  return (sql.toLowerCase().match(TOKEN) ?? []).filter((token) => !token.startsWith('--'))
}

function isAggregate(tokens: readonly string[], at: number): boolean {
  return tokens[at + 1] === '(' && AGGREGATE.test(tokens[at] ?? '')
}
