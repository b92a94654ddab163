import type { QueryTypes } from '../../engine/query-types.ts'
import { nodesIn, type SyntaxNode } from '../../engine/syntax-tree.ts'
import {
  argumentsOf,
  callOf,
  castTarget,
  functionName,
  operandsOf,
  overwrite,
} from '../../engine/trees.ts'
import type { Workspace } from '../workspace.ts'
import { castMacro, type Macro, operationMacro, TO_DOUBLE, TO_TEXT } from './decimal-macros.ts'
import {
  COUNT,
  choicesOf,
  type Decimal,
  DecimalTypes,
  decimalNamed,
  isAverage,
  MAX_PRECISION,
  operationOf,
  wholeDigits,
} from './decimal-types.ts'

/** These functions take all digits of a quotient, although they do not give one. */
const TAKES_DECIMALS = /^(count|list_value|row|struct_pack|list|array_agg)$/
const TAKES_TEXTS = /^(\|\||concat_ws|flink_cast_text|listagg|string_agg)$/

/**
 * Rewrites queries so that they divide decimals as Flink does, where DuckDB would use DOUBLE. The
 * quotient is a decimal, and so is what is computed from it. Any other function still gets a DOUBLE.
 */
export class Quotients {
  readonly decimals: DecimalTypes
  readonly #workspace: Workspace
  readonly #types: QueryTypes
  readonly #macros = new Set<string>()
  /** Whether any query so far has a call that may give a quotient. */
  #divides = false

  constructor(workspace: Workspace, types: QueryTypes) {
    this.#workspace = workspace
    this.#types = types
    this.decimals = new DecimalTypes(types)
  }

  /** Resolves to the first quotient in a query that the `QueryTypes` know. */
  async firstIn(query: SyntaxNode): Promise<SyntaxNode | undefined> {
    const nodes = nodesIn(query).filter((node) => 'class' in node)
    this.#divides ||= nodes.some(
      (node) => isAverage(node) || /^(div|mod)/.test(operationOf(node) ?? ''),
    )
    for (const node of this.#divides ? nodes : []) {
      if (await this.decimals.ofQuotient(node)) return node
    }
    return undefined
  }

  /** Resolves to a rewritten copy of a query, and creates the macros that it calls. */
  async rewritten(query: SyntaxNode): Promise<SyntaxNode> {
    const copy = structuredClone(query)
    const [nodes, copies] = [nodesIn(query), nodesIn(copy)]
    const copyOf = new Map(nodes.map((node, index) => [node, copies[index]!]))
    for (const node of nodes.toReversed().filter((each) => 'class' in each)) {
      const type = await this.decimals.ofQuotient(node)
      for (const [operand, macro] of await this.#conversions(node, type)) {
        const own = copyOf.get(operand)!
        await this.#replace(own, macro, [{ ...own, alias: '' }])
      }
      if (type !== undefined) await this.#compute(node, copyOf.get(node)!, type)
    }
    return copy
  }

  /** Resolves to the operands that an expression needs in another type. */
  async #conversions(node: SyntaxNode, type: Decimal | undefined): Promise<[SyntaxNode, Macro][]> {
    const found: [SyntaxNode, Macro][] = []
    if (type === undefined) {
      const isText = TAKES_TEXTS.test(functionName(node)) || castTarget(node) === 'VARCHAR'
      for (const operand of isText ? operandsOf(node) : await this.#operandsAsDoubles(node)) {
        if (await this.decimals.ofQuotient(operand))
          found.push([operand, isText ? TO_TEXT : TO_DOUBLE])
      }
      return found
    }
    // DuckDB keeps digits of a wide product that Flink rounds off.
    for (const operand of isAverage(node) ? argumentsOf(node) : []) {
      const own = await this.decimals.of(operand)
      const given = decimalNamed(await this.#types.typeOf(operand))
      if (own && given && given.scale !== own.scale) found.push([operand, castMacro(own)])
    }
    const choices = choicesOf(node)
    if (choices.length > 1) for (const choice of choices) found.push([choice, castMacro(type)])
    return found
  }

  /** Resolves to those operands of an expression that cannot be quotients. It is none itself. */
  async #operandsAsDoubles(node: SyntaxNode): Promise<SyntaxNode[]> {
    const operands = operandsOf(node)
    if (node['class'] === 'CAST') return /^(DOUBLE|FLOAT)$/.test(castTarget(node)) ? operands : []
    if (!String(node['type']).startsWith('COMPARE_')) {
      if (TAKES_DECIMALS.test(functionName(node))) return []
      return 'function_name' in node ? operands : choicesOf(node)
    }
    const types = await this.decimals.ofAll(operands)
    if (types === undefined) return operands
    // DuckDB casts all sides to one decimal, and fails if a value does not fit in that.
    const digits =
      Math.max(...types.map(wholeDigits)) + Math.max(...types.map(({ scale }) => scale))
    return digits > MAX_PRECISION ? operands : []
  }

  /** Makes the `copy` of an operator or of AVG give the decimal that Flink gives. */
  async #compute(node: SyntaxNode, copy: SyntaxNode, type: Decimal): Promise<void> {
    const operation = operationOf(node)
    if (operation === undefined && !isAverage(node)) return
    const [left, right] = (await this.decimals.ofAll(argumentsOf(node))) ?? []
    if (operation !== undefined) {
      return this.#replace(copy, operationMacro(operation, left!, right!, type), argumentsOf(copy))
    }
    const parts = ['sum', 'count'].map((name) => ({
      ...structuredClone(copy),
      alias: '',
      function_name: name,
      qualified_name: { path: [name] },
    }))
    const sum = { precision: MAX_PRECISION, scale: left!.scale }
    return this.#replace(copy, operationMacro('divide', sum, COUNT, type), parts)
  }

  async #replace(node: SyntaxNode, macro: Macro, operands: readonly SyntaxNode[]): Promise<void> {
    const { name, definition } = macro
    if (!this.#macros.has(name)) await this.#workspace.run(`CREATE MACRO ${name}${definition}`)
    this.#macros.add(name)
    const { alias, query_location } = node
    overwrite(node, { ...callOf(name, operands), alias, query_location })
  }
}
