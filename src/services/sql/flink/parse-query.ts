import type { SqlText } from '../engine/sql-text.ts'
import { isOneOf, tokensOf } from '../engine/tokens.ts'
import { readIntervalMs } from '../script/durations.ts'
import type { Name } from '../script/script.ts'
import { ExpressionParser } from './parse-expression.ts'
import type { Expression, Item, Join, Query, Select, Source, SourceBody } from './tree.ts'

const SET_OPERATORS = ['union all', 'union', 'except all', 'except', 'intersect all', 'intersect']
const OUTER = ['left', 'right', 'full'].flatMap((side) => [`${side} outer join`, `${side} join`])
const JOINS = ['inner join', 'join', 'cross join', ',', ...OUTER]
const WINDOWS = ['tumble', 'hop', 'session', 'cumulate']
const CLAUSES = 'select from where group having qualify order limit window union except intersect'
/** These words end a list, even after a trailing comma. */
const ENDS = [...CLAUSES.split(' '), ')']
const JOIN_WORDS = 'on using join inner cross left right full natural semi anti asof positional for'
const NO_ALIASES = [...ENDS, ...JOIN_WORDS.split(' '), 'match_recognize']

/** Throws `SqlError` at the first part that it does not know, which need not be a mistake. */
export function parseQuery(sql: SqlText): Query {
  const parser = new QueryParser(sql, tokensOf(sql.text))
  return parser.whole(parser.query())
}

/** Parses a single expression, and throws like `parseQuery`. */
export function parseExpression(sql: SqlText): Expression {
  const parser = new QueryParser(sql, tokensOf(sql.text))
  return parser.whole(parser.expression())
}

class QueryParser extends ExpressionParser {
  whole<Read>(read: Read): Read {
    if (!this.isAtEnd) throw this.expected('the end')
    return read
  }

  query(): Query {
    return this.nested(() => {
      const named = this.takes('with') ? this.list(() => this.#namedQuery()) : []
      const first = this.#term()
      const others: Query['others'][number][] = []
      for (
        let operator = this.oneOf(SET_OPERATORS);
        operator;
        operator = this.oneOf(SET_OPERATORS)
      ) {
        others.push({ operator, query: this.#term() })
      }
      const order = this.orderBy()
      const limit = this.takes('limit') ? String(this.integer('a number')) : undefined
      return { with: named, first, others, order, limit }
    })
  }

  #namedQuery(): Query['with'][number] {
    const { name } = this.name('a name')
    this.expect('as')
    return { name, query: this.#subquery() }
  }

  #subquery(): Query {
    this.expect('(')
    const query = this.query()
    this.expect(')')
    return query
  }

  #term(): Select | Query {
    if (this.sees('(')) return this.#subquery()
    const { at } = this
    const early = this.#from()
    const hasItems = this.takes('select')
    if (!hasItems && early === undefined) throw this.expected('SELECT')
    const isDistinct = this.oneOf(['distinct', 'all']) === 'DISTINCT'
    const items = hasItems ? this.#items(() => this.#item()) : [{ table: undefined, excluded: [] }]
    const { from, joins = [] } = early ?? this.#from() ?? {}
    const where = this.#after('where')
    let groupBy: Select['groupBy']
    if (this.takes('group', 'by')) {
      groupBy = this.takes('all') ? 'all' : this.#items(() => this.expression())
    }
    const having = this.#after('having')
    const windows = this.takes('window') ? this.list(() => this.#namedWindow()) : []
    const qualify = this.#after('qualify')
    return { at, isDistinct, items, from, joins, where, groupBy, having, windows, qualify }
  }

  #namedWindow(): Select['windows'][number] {
    const name = this.name('the name of a window')
    this.expect('as')
    return { ...name, ...this.over() }
  }

  #after(keyword: string): Expression | undefined {
    return this.takes(keyword) ? this.expression() : undefined
  }

  #items<Read>(read: () => Read): Read[] {
    const items = [read()]
    while (this.takes(',') && !this.isAtEnd && !isOneOf(this.peek(), ...ENDS)) items.push(read())
    return items
  }

  #item(): Item {
    const isQualified = isOneOf(this.peek(1), '.') && isOneOf(this.peek(2), '*')
    const table = isQualified ? this.name('a table').name : undefined
    if (!this.takes('*') && !this.takes('.', '*')) {
      return { expression: this.expression(), alias: this.#alias() }
    }
    const excluded = this.takes('exclude') ? this.#names(false) : []
    return { table, excluded: excluded.map(({ name }) => name) }
  }

  /** Reads names in parentheses, or without them one or, if `isList`, all before DESCRIPTOR. */
  #names(isList: boolean): Name[] {
    if (this.sees('(')) return this.inParentheses(() => this.name('a column'))
    const names = [this.name('a column')]
    while (isList && !isOneOf(this.peek(1), 'descriptor', 'timecol') && this.takes(',')) {
      names.push(this.name('a column'))
    }
    return names
  }

  #alias(): string | undefined {
    const token = this.peek()
    const isBare =
      token?.kind === 'name' || (token?.kind === 'word' && !isOneOf(token, ...NO_ALIASES))
    return this.takes('as') || isBare ? this.name('a name').name : undefined
  }

  #from(): { from: Source; joins: Join[] } | undefined {
    if (!this.takes('from')) return undefined
    const from = this.#source()
    const joins: Join[] = []
    for (let operator = this.oneOf(JOINS); operator; operator = this.oneOf(JOINS)) {
      joins.push({
        operator: operator === ',' ? 'CROSS JOIN' : operator.replace(/INNER |OUTER /, ''),
        source: this.#source(),
        on: this.#after('on'),
        using: this.takes('using') ? this.#names(false) : [],
      })
    }
    return { from, joins }
  }

  #source(): Source {
    const { at } = this
    const body = this.#body()
    const asOf = this.takes('for', 'system_time', 'as', 'of') ? this.expression() : undefined
    const alias = this.#alias()
    const columns = alias !== undefined && this.sees('(') ? this.#names(false) : []
    return { at, alias, columnAliases: columns.map(({ name }) => name), asOf, ...body }
  }

  #body(): SourceBody {
    if (this.sees('(')) return { kind: 'query', query: this.#subquery() }
    const isWrapped = this.takes('table', '(')
    const { name } = this.name('a table')
    if (!isWrapped && !this.sees('(')) return { kind: 'table', name }
    if (![...WINDOWS, 'unnest'].includes(name.toLowerCase()))
      throw this.expected('a window function')
    this.expect('(')
    const body: SourceBody =
      name.toLowerCase() === 'unnest'
        ? { kind: 'unnest', array: this.expression() }
        : this.#window(name.toUpperCase())
    this.expect(')')
    if (isWrapped) this.expect(')')
    return body
  }

  #window(name: string): SourceBody {
    this.#argumentName()
    this.takes('table')
    const table = this.sees('(') ? this.#subquery() : this.name('a table')
    const partition = this.takes('partition', 'by') ? this.#names(true) : []
    this.expect(',')
    this.#argumentName()
    this.expect('descriptor', '(')
    const time = this.name('a column')
    this.expect(')', ',')
    const named = this.list(() => ({ name: this.#argumentName(), ms: readIntervalMs(this) }))
    const rank = (argument: string) => ['slide', 'step', 'size', 'gap', 'offset'].indexOf(argument)
    const inOrder = named.toSorted((left, right) => rank(left.name) - rank(right.name))
    return {
      kind: 'window',
      name,
      table,
      partition,
      time,
      intervalsMs: inOrder.map(({ ms }) => ms),
    }
  }

  /** Reads `SIZE =>`, if that follows. */
  #argumentName(): string {
    if (!isOneOf(this.peek(1), '=') || !isOneOf(this.peek(2), '>')) return ''
    const { name } = this.name('the name of an argument')
    this.expect('=', '>')
    return name.toLowerCase()
  }
}
