// Flink's types for arithmetic on decimals. They decide how many digits a quotient has.
import type { QueryTypes } from '../../engine/query-types.ts'
import { childOf, childrenOf, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { argumentsOf, functionName, integerOf } from '../../engine/trees.ts'

/** The type of a decimal, or of an integer. */
export interface Decimal {
  readonly precision: number
  readonly scale: number
  readonly isInteger?: boolean
  /** Whether the value comes from a division, so that DuckDB by itself would make it a DOUBLE. */
  readonly isQuotient?: boolean
}

export type Operation = 'add' | 'subtract' | 'multiply' | 'divide' | 'mod'

export const MAX_PRECISION = 38
/** A quotient has at least this scale, and no result gives up more of its own to stay in range. */
const MIN_SCALE = 6

const OPERATIONS = new Map<string, Operation>([
  ['+', 'add'],
  ['-', 'subtract'],
  ['*', 'multiply'],
  ['/', 'divide'],
  ['//', 'divide'],
  ['divide', 'divide'],
  ['%', 'mod'],
  ['mod', 'mod'],
])
const INTEGER_DIGITS = new Map(
  Object.entries({ TINYINT: 3, SMALLINT: 5, INTEGER: 10, BIGINT: 19, UBIGINT: 20, HUGEINT: 19 }),
)
/** The functions whose result has the type of their first argument. */
const LIKE_FIRST =
  /^([-+]|abs|nullif|min|max|(flink_)?(first|last)(_value)?|(any|nth)_value|lag|lead|arg_?(min|max)|(min|max)_by)$/
export const COUNT: Decimal = { precision: 19, scale: 0, isInteger: true }

export function operationOf(node: SyntaxNode): Operation | undefined {
  return argumentsOf(node).length === 2 ? OPERATIONS.get(functionName(node)) : undefined
}

export function isAverage(node: SyntaxNode): boolean {
  return /^(avg|mean)$/.test(functionName(node))
}

/** Returns the values among which CASE, COALESCE or the like chooses, except for NULL. */
export function choicesOf(node: SyntaxNode): SyntaxNode[] {
  const name = functionName(node)
  const choices: (SyntaxNode | undefined)[] = [
    ...childrenOf(node, 'case_checks').map((check) => childOf(check, 'then_expr')),
    childOf(node, 'else_expr'),
    ...(/^OPERATOR_(COALESCE|TRY)$/.test(String(node['type'])) ? childrenOf(node, 'children') : []),
    ...(/^(if|greatest|least)$/.test(name) ? argumentsOf(node).slice(Number(name === 'if')) : []),
  ]
  return choices.filter((each) => each !== undefined).filter((each) => !isNull(each))
}

function isNull(node: SyntaxNode): boolean {
  return childOf(node, 'literal')?.['kind'] === 'NULL_LITERAL'
}

export function wholeDigits({ precision, scale }: Decimal): number {
  return precision - scale
}

/** Reads a type of DuckDB. A SUM of integers counts as a BIGINT. */
export function decimalNamed(type = ''): Decimal | undefined {
  const digits = INTEGER_DIGITS.get(type)
  if (digits !== undefined) return { precision: digits, scale: 0, isInteger: true }
  const [, precision, scale] = /^DECIMAL\((\d+),(\d+)\)$/.exec(type) ?? []
  return precision === undefined ? undefined : { precision: +precision, scale: Number(scale) }
}

/** Returns the type of a result, before it is brought into range. */
export function fullType(operation: Operation, left: Decimal, right: Decimal): Decimal {
  const [wholes, widest] = [[left, right].map(wholeDigits), Math.max(left.scale, right.scale)]
  switch (operation) {
    case 'divide': {
      const scale = Math.max(MIN_SCALE, left.scale + right.precision + 1)
      return { precision: wholeDigits(left) + right.scale + scale, scale }
    }
    case 'multiply':
      return { precision: left.precision + right.precision + 1, scale: left.scale + right.scale }
    case 'mod':
      return { precision: Math.min(...wholes) + widest, scale: widest }
    default:
      return { precision: Math.max(...wholes) + widest + 1, scale: widest }
  }
}

/** Gives up digits of the fraction for those before the point, but keeps `least` of them. */
function inRange(type: Decimal, least = MIN_SCALE): Decimal {
  if (type.precision <= MAX_PRECISION) return type
  const scale = Math.max(MAX_PRECISION - wholeDigits(type), Math.min(type.scale, least))
  return { precision: MAX_PRECISION, scale }
}

function commonType(types: readonly Decimal[]): Decimal {
  const scale = Math.max(...types.map((type) => type.scale))
  return {
    ...inRange({ precision: Math.max(...types.map(wholeDigits)) + scale, scale }, 0),
    isInteger: types.every(({ isInteger }) => isInteger),
    isQuotient: types.some(({ isQuotient }) => isQuotient),
  }
}

function literalType(text: string): Decimal | undefined {
  const [, whole, fraction] = /^-?(\d*)(?:\.(\d*))?$/.exec(text.replaceAll('_', '')) ?? []
  if (whole === undefined) return undefined
  if (fraction === undefined && Number(whole) < 2 ** 63) {
    return decimalNamed(Number(whole) < 2 ** 31 ? 'INTEGER' : 'BIGINT')
  }
  const scale = fraction?.length ?? 0
  const precision = String(BigInt(whole)).length + scale
  if (precision > MAX_PRECISION) return undefined
  return { precision, scale, isInteger: fraction === undefined }
}

function roundedType(type: Decimal, digits: number): Decimal | undefined {
  if (type.isInteger || digits >= type.scale) return type
  if (Number.isNaN(digits)) return undefined
  const scale = Math.max(digits, 0)
  return { ...type, precision: Math.min(MAX_PRECISION, wholeDigits(type) + 1 + scale), scale }
}

/** Finds the types that Flink gives to expressions. */
export class DecimalTypes {
  readonly #types: QueryTypes
  readonly #known = new Map<SyntaxNode, Decimal | undefined>()

  constructor(types: QueryTypes) {
    this.#types = types
  }

  /** Resolves to undefined for anything but a decimal or an integer. */
  async of(node: SyntaxNode): Promise<Decimal | undefined> {
    return (await this.#derived(node)) ?? decimalNamed(await this.#types.typeOf(node))
  }

  /** Resolves to the types of all nodes, or to undefined if one has none. */
  async ofAll(nodes: readonly SyntaxNode[]): Promise<Decimal[] | undefined> {
    const types: Decimal[] = []
    for (const node of nodes) {
      const type = await this.of(node)
      if (type === undefined) return undefined
      types.push(type)
    }
    return types.length > 0 ? types : undefined
  }

  async ofQuotient(node: SyntaxNode): Promise<Decimal | undefined> {
    const type = await this.#derived(node)
    return type?.isQuotient ? type : undefined
  }

  async #derived(node: SyntaxNode): Promise<Decimal | undefined> {
    if (!this.#known.has(node)) this.#known.set(node, await this.#derive(node))
    return this.#known.get(node)
  }

  async #derive(node: SyntaxNode): Promise<Decimal | undefined> {
    const { kind, text } = childOf(node, 'literal') ?? {}
    if (kind === 'INTEGER' || kind === 'NUMERIC') return literalType(String(text))
    const operation = operationOf(node)
    if (operation !== undefined) return this.#ofOperation(operation, node)
    if ('function_name' in node && choicesOf(node).length === 0) return this.#ofCall(node)
    const origins = (await this.#types.originsOf(node)).filter((each) => !isNull(each))
    const types = await this.ofAll([...choicesOf(node), ...origins])
    return types && commonType(types)
  }

  async #ofOperation(operation: Operation, node: SyntaxNode): Promise<Decimal | undefined> {
    const [left, right] = (await this.ofAll(argumentsOf(node))) ?? []
    if (left === undefined || right === undefined) return undefined
    const common = commonType([left, right])
    if (common.isInteger) return common
    const isQuotient =
      common.isQuotient ||
      operation === 'divide' ||
      // DuckDB takes the remainder of wide decimals as a DOUBLE.
      (operation === 'mod' && (await this.#types.typeOf(node)) === 'DOUBLE')
    return { ...inRange(fullType(operation, left, right)), isQuotient }
  }

  async #ofCall(node: SyntaxNode): Promise<Decimal | undefined> {
    const [name, [first, second]] = [functionName(node), argumentsOf(node)]
    const isKnown = /^(sum|round|trunc|floor|ceil|ceiling)$/.test(name) || LIKE_FIRST.test(name)
    const type = first && (isKnown || isAverage(node)) ? await this.of(first) : undefined
    if (type === undefined) return undefined
    if (isAverage(node)) {
      const scale = Math.max(type.scale, MIN_SCALE)
      return type.isInteger ? undefined : { precision: MAX_PRECISION, scale, isQuotient: true }
    }
    if (name === 'sum') return type.isInteger ? COUNT : { ...type, precision: MAX_PRECISION }
    if (/^(round|trunc)$/.test(name)) return roundedType(type, second ? integerOf(second) : 0)
    if (/^(floor|ceil)/.test(name)) return type.isInteger ? undefined : { ...type, scale: 0 }
    // With one more argument, these give a list.
    const count = /^(min|max)$/.test(name) ? 1 : /min|max/.test(name) ? 2 : Infinity
    return argumentsOf(node).length > count ? undefined : type
  }
}
