import { isOneOf } from '../engine/tokens.ts'
import { type ColumnType, readType, typeNamed } from '../script/column-type.ts'
import { readIntervalMs, seesIntervalOfFields } from '../script/durations.ts'
import type { Name } from '../script/script.ts'
import { TokenReader } from '../script/token-reader.ts'
import { flinkInterval } from './printing.ts'
import type { Call, Expression, Ordering, Over, Query } from './tree.ts'

const MAX_DEPTH = 500

/** The precedence levels of DuckDB's operators, from the loosest to the tightest. */
const [OR, AND, NOT, IS, COMPARISON, PATTERN, OTHER, SUM, PRODUCT, POWER, SIGN] = [
  1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11,
]
/** Longer operators come before those that they begin with. */
const INFIX: readonly (readonly [level: number, spellings: readonly string[]])[] = [
  [OTHER, ['- > >', '- >', '| |', '< <', '> >', '&', '|', '~']],
  [POWER, ['* *', '^']],
  [COMPARISON, ['< =', '> =', '< >', '! =', '= =', '=', '<', '>']],
  [PRODUCT, ['/ /', '*', '/', '%']],
  [SUM, ['+', '-']],
  [AND, ['and']],
  [OR, ['or']],
  [IS, ['is not distinct from', 'is distinct from']],
  [PATTERN, ['not like', 'like', 'not ilike', 'ilike', 'not similar to', 'similar to']],
]
const POSTFIX = ['null', 'true', 'false'].flatMap((word) => [`is ${word}`, `is not ${word}`])
const KEYWORDS = ['null', 'true', 'false', 'current_date', 'current_timestamp', 'localtimestamp']
const TAKES_UNIT = ['extract', 'timestampdiff', 'timestampadd']
const UNIT = /^(year|quarter|month|week|day|hour|minute|second|millisecond|microsecond)s?$/

/** Maps DuckDB's names for types to Flink's types. */
const DUCKDB_TYPES: ReadonlyMap<string, ColumnType> = new Map(
  Object.entries({
    text: 'STRING',
    bool: 'BOOLEAN',
    blob: 'BYTES',
    int2: 'SMALLINT',
    int4: 'INT',
    int8: 'BIGINT',
    long: 'BIGINT',
    float4: 'FLOAT',
    float8: 'DOUBLE',
    datetime: 'TIMESTAMP',
    timestamptz: 'TIMESTAMP_LTZ',
  }).map(([name, type]) => [name, typeNamed(type)]),
)

/** Reads the expressions of both dialects. Throws `SqlError` for those that it does not know. */
export abstract class ExpressionParser extends TokenReader {
  #depth = 0

  abstract query(): Query

  /** Runs `read`, and counts it as one more level of nesting. */
  nested<Read>(read: () => Read): Read {
    const depth = this.#depth
    this.#deepen()
    const result = read()
    this.#depth = depth
    return result
  }

  /** Reads the operators that bind more tightly than `level`. */
  expression(level = 0): Expression {
    return this.nested(() => {
      let left = this.#prefixed()
      for (let next = this.#continued(left, level); next; next = this.#continued(left, level)) {
        left = next
        this.#deepen()
      }
      return left
    })
  }

  orderBy(): Ordering[] {
    if (!this.takes('order', 'by')) return []
    return this.list(() => {
      const by = this.expression()
      const words = [this.oneOf(['asc', 'desc']), this.oneOf(['nulls first', 'nulls last'])]
      return { by, direction: words.map((word) => (word ? ` ${word}` : '')).join('') }
    })
  }

  /** Takes the first spelling that follows, and returns it in capitals. */
  oneOf(spellings: readonly string[]): string | undefined {
    const next = this.peek()?.text ?? ''
    return spellings
      .find((each) => each.startsWith(next) && this.takes(...each.split(' ')))
      ?.toUpperCase()
  }

  get seesQuery(): boolean {
    return isOneOf(this.peek(), 'select', 'with', 'from')
  }

  #deepen(): void {
    if (++this.#depth > MAX_DEPTH) throw this.expected(`no more than ${MAX_DEPTH} levels`)
  }

  #continued(left: Expression, level: number): Expression | undefined {
    const { at, index } = this
    const made = (name: string, ...others: Expression[]): Expression => ({
      kind: 'operator',
      name,
      operands: [left, ...others],
      at,
    })
    if (this.takes(':', ':'))
      return { kind: 'cast', value: left, type: this.#type(true), at, isTry: false }
    if (this.takes('.')) return { kind: 'field', row: left, name: this.name('a field').name, at }
    if (this.takes('[')) return this.#closed(made('[]', this.expression()), ']')
    const postfix = level < IS ? this.oneOf(POSTFIX) : undefined
    if (postfix) return made(postfix)
    const ranged =
      level < PATTERN ? this.oneOf(['not between', 'between', 'not in', 'in']) : undefined
    if (ranged?.endsWith('IN')) return made(ranged, ...this.#inParentheses())
    if (ranged)
      return made(ranged, this.#closed(this.expression(PATTERN), 'and'), this.expression(PATTERN))
    for (const [own, spellings] of INFIX) {
      const spelled = this.oneOf(spellings)
      if (spelled === undefined) continue
      if (own <= level) break
      const name = /^[A-Z]/.test(spelled) ? spelled : spelled.replaceAll(' ', '')
      const right = this.expression(own)
      const hasEscape = own === PATTERN && this.takes('escape')
      return made(name, right, ...(hasEscape ? [this.expression(own)] : []))
    }
    this.index = index
    return undefined
  }

  #prefixed(): Expression {
    const { at } = this
    const name = this.oneOf(['not', '-', '+', 'exists'])
    if (name === undefined) return this.#primary()
    return { kind: 'operator', name, operands: [this.expression(name === 'NOT' ? NOT : SIGN)], at }
  }

  #primary(): Expression {
    const { at } = this
    const token = this.peek()
    if (token?.kind === 'string') return { kind: 'string', value: this.string('a text'), at }
    if (token?.kind === 'number' || (this.sees('.') && this.peek(1)?.kind === 'number')) {
      this.index += token?.kind === 'number' ? 1 : 2
      return { kind: 'number', text: this.since(at).text.replaceAll('_', ''), at }
    }
    if (this.sees('(')) {
      const operands = this.#inParentheses()
      return operands.length > 1 ? { kind: 'operator', name: 'ROW', operands, at } : operands[0]!
    }
    if (this.takes('[') || this.takes('array', '[')) {
      const operands = this.list(() => this.expression())
      return this.#closed({ kind: 'operator', name: 'ARRAY', operands, at }, ']')
    }
    const keyword = this.oneOf(KEYWORDS)
    if (keyword) return { kind: 'keyword', text: keyword, at }
    if (this.takes('case')) return this.#case(at)
    if (seesIntervalOfFields(this)) {
      const amount: Expression = { kind: 'number', text: String(readIntervalMs(this)), at }
      return { kind: 'interval', amount, unit: 'millisecond', at }
    }
    if (this.takes('interval')) return this.#interval(at)
    const cast = this.oneOf(['cast (', 'try_cast ('])
    if (cast) {
      const value = this.#closed(this.expression(), 'as')
      return this.#closed(
        { kind: 'cast', value, type: this.#type(), isTry: cast[0] === 'T', at },
        ')',
      )
    }
    if (isOneOf(token, 'date', 'time', 'timestamp') && this.peek(1)?.kind === 'string') {
      return { kind: 'cast', type: this.#type(), value: this.#primary(), isTry: false, at }
    }
    const path: Name[] = [this.name('an expression')]
    if (this.takes('(')) return { ...this.#call(path[0]!.name.toLowerCase()), at }
    while (this.takes('.')) path.push(this.name('a column'))
    return { kind: 'column', path, at }
  }

  #inParentheses(): Expression[] {
    const { at } = this
    this.expect('(')
    if (this.seesQuery) return this.#closed([{ kind: 'subquery', query: this.query(), at }], ')')
    return this.#closed(
      this.list(() => this.expression()),
      ')',
    )
  }

  /** Reads a type. A bare DECIMAL has DuckDB's precision after `::`, and Flink's in CAST. */
  #type(isShort = false): ColumnType {
    const isBare =
      isShort && isOneOf(this.peek(), 'decimal', 'numeric') && !isOneOf(this.peek(1), '(')
    const type = isBare ? typeNamed('DECIMAL(18, 3)') : DUCKDB_TYPES.get(this.peek()?.text ?? '')
    if (type !== undefined) this.index++
    return type ?? readType(this)
  }

  #case(at: number): Expression {
    const subject = this.sees('when') ? undefined : this.expression()
    const branches: [Expression, Expression][] = []
    while (this.takes('when')) {
      branches.push([this.#closed(this.expression(), 'then'), this.expression()])
    }
    const otherwise = this.takes('else') ? this.expression() : undefined
    return this.#closed({ kind: 'case', subject, branches, otherwise, at }, 'end')
  }

  #interval(at: number): Expression {
    const amount = this.#primary()
    const unit = this.#unit()
    if (unit && this.sees('(')) this.inParentheses(() => this.integer('a precision'))
    return { kind: 'interval', amount, unit: unit ?? '', at }
  }

  #unit(): string | undefined {
    const token = this.peek()
    const unit = token?.kind === 'word' ? UNIT.exec(token.text)?.[1] : undefined
    if (unit !== undefined) this.index++
    return unit
  }

  #call(name: string): Call {
    const isDistinct = this.oneOf(['distinct', 'all']) === 'DISTINCT'
    const parameters: Expression[] = []
    const separators: string[] = []
    const side = name === 'trim' && this.oneOf(['both', 'leading', 'trailing'])
    if (side) this.takes('from')
    const isEmpty = this.takes('*') || this.sees(')')
    for (let separator = isEmpty ? undefined : ','; separator !== undefined;) {
      const { at } = this
      const isFirstUnit = TAKES_UNIT.includes(name) && parameters.length === 0
      if ((isFirstUnit && this.peek()?.kind === 'word') || separator === 'TO') {
        parameters.push({ kind: 'keyword', text: this.name('a unit').name.toUpperCase(), at })
      } else parameters.push(this.expression(name === 'position' ? PATTERN : 0))
      separator = this.oneOf([',', 'from', 'for', 'in', 'to'])
      if (separator !== undefined) separators.push(separator)
    }
    const order = this.#closed(this.orderBy(), ')')
    let filter: Expression | undefined
    if (this.takes('filter', '(')) {
      this.takes('where')
      filter = this.#closed(this.expression(), ')')
    }
    const over = this.takes('over')
      ? this.sees('(')
        ? this.over()
        : this.name('a window')
      : undefined
    const sided = side === 'LEADING' ? 'ltrim' : side === 'TRAILING' ? 'rtrim' : name
    return { kind: 'call', name: sided, parameters, separators, isDistinct, order, filter, over }
  }

  over(): Over {
    this.expect('(')
    const partition = this.takes('partition', 'by') ? this.list(() => this.expression()) : []
    const order = this.orderBy()
    const frame: string[] = []
    while (!this.takes(')')) {
      if (this.sees('interval')) frame.push(flinkInterval(readIntervalMs(this)))
      else if (this.peek()?.kind === 'number') frame.push(String(this.integer('a number')))
      else if (this.peek()?.kind === 'word') frame.push(this.name('a frame').name)
      else throw this.expected('a frame')
    }
    return { partition, order, frame: frame.join(' ') }
  }

  #closed<Read>(read: Read, closing: string): Read {
    this.expect(closing)
    return read
  }
}
