/** Debezium's lists of patterns. Each matches a whole name, without regard to case. */

export interface Pattern {
  readonly text: string
  readonly expression: RegExp
}

/** A comma within brackets or after a backslash is part of its pattern. */
const ITEM = /(?:\\.|\[(?:\\.|[^\]\\[])*\]|\{\d*,\d*\}|[^,])+/gs

/** Throws `SyntaxError`. */
export function patternsOf(list: string | undefined): Pattern[] {
  return (list?.match(ITEM) ?? []).flatMap((item) => item.trim() || []).map(patternOf)
}

function patternOf(text: string): Pattern {
  const source = text
    .replace(/^\(\?i\)/, '')
    .replace(/\\Q(.*?)(?:\\E|$)/gs, (_, quoted: string) => quoted.replace(/\W/g, '\\$&'))
  try {
    return { text, expression: new RegExp(`^(?:${new RegExp(source).source})$`, 'is') }
  } catch {
    throw new SyntaxError(`${JSON.stringify(text.slice(0, 200))} is not a regular expression`)
  }
}

/** Returns a pattern of `schema.table.column` for each column of `message.key.columns`. */
export function keyRulesOf(rules: string | undefined): Pattern[] {
  return (rules ?? '').split(';').flatMap((rule) => {
    if (rule.trim() === '') return []
    const colon = rule.lastIndexOf(':')
    const table = rule.slice(0, Math.max(colon, 0)).trim()
    const columns = rule.slice(colon + 1).split(',')
    if (table === '' || columns.some((column) => column.trim() === '')) {
      throw new SyntaxError('must be like public.orders:id,region;public.items:sku')
    }
    return columns.map((column) => patternOf(`(?:${table})\\.(?:${column.trim()})`))
  })
}

/** An include list and an exclude list, of which at most one has patterns. */
export class NameFilter {
  readonly included: readonly Pattern[]
  readonly #excluded: readonly Pattern[]

  constructor(included: string | undefined, excluded: string | undefined) {
    this.included = patternsOf(included)
    this.#excluded = patternsOf(excluded)
  }

  has(name: string): boolean {
    return this.rankOf(name) !== -1 && !this.#excluded.some((one) => one.expression.test(name))
  }

  /** Returns the place of the first pattern that includes it, or -1. */
  rankOf(name: string): number {
    if (this.included.length === 0) return 0
    return this.included.findIndex(({ expression }) => expression.test(name))
  }
}
