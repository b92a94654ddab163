/** Debezium's lists of patterns. Each matches a whole name, without regard to case. */
import type { LinearPattern } from '../../../../base/linear-pattern.ts'
import { compileRe2, RE2JSException } from '../../../../base/re2.ts'
import { listIn } from '../../plugins/values.ts'

/** A pattern is compiled at its first match, in the connector's process. Validation only parses. */
export class Pattern {
  readonly text: string
  #compiled: LinearPattern | undefined

  /** Throws `SyntaxError` if the text is not a regular expression. */
  constructor(text: string) {
    this.text = text
    try {
      new RegExp(sourceOf(text))
    } catch {
      throw new SyntaxError(`${JSON.stringify(text.slice(0, 200))} is not a regular expression`)
    }
  }

  matches(name: string): boolean {
    this.#compiled ??= compiled(sourceOf(this.text))
    return this.#compiled.matches(name)
  }
}

export interface KeyRule {
  /** Matches the `schema.table.column` of each column of the key. */
  readonly pattern: Pattern
  /** The patterns for the names of the columns, in the order of the key. */
  readonly columns: readonly Pattern[]
}

/** Matches one pattern of a list. A comma in brackets or after a backslash belongs to it. */
const ITEM = /(?:\\.|\[(?:\\.|[^\]\\[])*\]|\{\d*,\d*\}|[^,])+/gs

/** Parses a list of patterns with commas between them. Throws `SyntaxError`. */
export function patternsOf(list: string | undefined): Pattern[] {
  return (list?.match(ITEM) ?? [])
    .flatMap((item) => item.trim() || [])
    .map((text) => new Pattern(text))
}

function sourceOf(text: string): string {
  return text
    .replace(/^\(\?i\)/, '')
    .replace(/\\Q(.*?)(?:\\E|$)/gs, (_, quoted: string) => quoted.replace(/\W/g, '\\$&'))
}

/**
 * Compiles a pattern with RE2. JavaScript's engine gets what RE2 cannot run, such as lookaround,
 * and plain names, where it cannot backtrack and is much faster for a list of thousands.
 */
function compiled(source: string): LinearPattern {
  try {
    if (/[*+?{|]/.test(source)) return compileRe2(`(?is)${source}`)
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
  }
  const expression = new RegExp(`^(?:${source})$`, 'is')
  return { matches: (name) => expression.test(name) }
}

/** Parses `message.key.columns`. Throws `SyntaxError`. */
export function keyRulesOf(rules: string | undefined): KeyRule[] {
  return (rules ?? '').split(';').flatMap((rule) => {
    if (rule.trim() === '') return []
    const colon = rule.lastIndexOf(':')
    const table = rule.slice(0, Math.max(colon, 0)).trim()
    const columns = rule
      .slice(colon + 1)
      .split(',')
      .map((column) => column.trim())
    if (table === '' || columns.includes('')) {
      throw new SyntaxError('must be like public.orders:id,region;public.items:sku')
    }
    return {
      pattern: new Pattern(`(?:${table})\\.(?:${columns.join('|')})`),
      columns: columns.map((column) => new Pattern(column)),
    }
  })
}

/** Returns those columns of `schema.table` that a rule makes its key, in the order of the rule. */
export function keyColumnsOf(rule: KeyRule, table: string, names: readonly string[]): string[] {
  const chosen = names.filter((name) => rule.pattern.matches(`${table}.${name}`))
  const ordered = rule.columns.flatMap((column) => chosen.filter((name) => column.matches(name)))
  return [...new Set([...ordered, ...chosen])]
}

/** Returns the columns of a table that its record keys have: those of the rules, or else `key`. */
export function recordKeyOf(
  rules: readonly KeyRule[],
  table: string,
  names: readonly string[],
  key: readonly string[],
): string[] {
  const chosen = rules.flatMap((rule) => keyColumnsOf(rule, table, names))
  return [...new Set(chosen.length > 0 ? chosen : key)].filter((name) => names.includes(name))
}

/** Reads `replica.identity.autoset.values`. Throws `SyntaxError`. */
export function identityRulesOf(rules: string | undefined) {
  return listIn(rules).map((rule) => {
    const [, table, word = 'index', index] =
      /^([^\s:]+):(?:(default|full|nothing)|index (\w+))$/i.exec(rule) ?? []
    if (table === undefined) {
      throw new SyntaxError('must be like public.a:FULL, with DEFAULT, FULL, NOTHING or INDEX name')
    }
    return { pattern: new Pattern(table), identity: word, index: index?.toLowerCase() }
  })
}

/** An include list and an exclude list, of which at most one has patterns. */
export class NameFilter {
  readonly included: readonly Pattern[]
  readonly excluded: readonly Pattern[]

  constructor(included: string | undefined, excluded: string | undefined) {
    this.included = patternsOf(included)
    this.excluded = patternsOf(excluded)
  }

  /** Only the first name must be included, and none may be excluded. */
  has(...names: readonly string[]): boolean {
    return this.rankOf(names[0]!) !== -1 && !this.excludes(...names)
  }

  excludes(...names: readonly string[]): boolean {
    return this.excluded.some((one) => names.some((name) => one.matches(name)))
  }

  /** Returns the index of the first pattern that includes the name, or -1. */
  rankOf(name: string): number {
    if (this.included.length === 0) return 0
    return this.included.findIndex((pattern) => pattern.matches(name))
  }
}
