// Computes with 64 bits, as bash does. Throws `OutsideGrammar` for other operators and for errors.
import { OutsideGrammar } from './syntax.ts'

export interface Operands {
  get(name: string): string
  set(name: string, value: string): void
}

type Operation = (left: bigint, right: bigint) => bigint | boolean | undefined

/** The binary operators, from the weakest to the strongest. */
const LEVELS: readonly Readonly<Record<string, Operation>>[] = [
  { '||': (a, b) => a !== 0n || b !== 0n },
  { '&&': (a, b) => a !== 0n && b !== 0n },
  { '==': (a, b) => a === b, '!=': (a, b) => a !== b },
  { '<': (a, b) => a < b, '<=': (a, b) => a <= b, '>': (a, b) => a > b, '>=': (a, b) => a >= b },
  { '<<': (a, b) => (b >= 0n && b < 64n ? a << b : undefined) },
  { '+': (a, b) => a + b, '-': (a, b) => a - b },
  {
    '*': (a, b) => a * b,
    '/': (a, b) => (b === 0n ? undefined : a / b),
    '%': (a, b) => (b === 0n ? undefined : a % b),
  },
]
const NAME = /^[A-Za-z_]/
export const ASSIGNS = /\+\+|--|(?<![=!<>])=(?!=)|<<=|>>=/

function outside(): never {
  throw new OutsideGrammar('this arithmetic')
}

/** Reads a decimal number. Bash would take one that begins with a zero for an octal one. */
export function integerOf(text: string): bigint {
  return /^-?(0|[1-9]\d{0,17})$/.test(text.trim()) ? BigInt(text) : outside()
}

export function evaluate(text: string, operands: Operands): bigint {
  const tokens = text.match(/\w+|\+\+|--|<<|&&|\|\||[-+*=!<>]=|\S/g) ?? []
  // Bash would skip an assignment on the right of these.
  if (tokens.length === 0 || (/&&|\|\|/.test(text) && ASSIGNS.test(text))) outside()
  let at = 0
  const lookup = (name: string) => integerOf(operands.get(name) || '0')
  const store = (name: string, value: bigint) => {
    if (!NAME.test(name)) outside()
    operands.set(name, String(BigInt.asIntN(64, value)))
    return BigInt.asIntN(64, value)
  }
  const stepOf = (token = '') => (token === '++' ? 1n : token === '--' ? -1n : undefined)
  const operand = (): bigint => {
    const token = tokens[at++] ?? outside()
    if (token === '-') return -operand()
    if (token === '!') return BigInt(operand() === 0n)
    if (token === '(') {
      const inner = expression()
      return tokens[at++] === ')' ? inner : outside()
    }
    const before = stepOf(token)
    if (before !== undefined) return store(tokens[at] ?? '', lookup(tokens[at++] ?? '') + before)
    if (!NAME.test(token)) return integerOf(token)
    const after = stepOf(tokens[at])
    if (after === undefined) return lookup(token)
    at++
    return store(token, lookup(token) + after) - after
  }
  const binary = (level: number): bigint => {
    const operations = LEVELS[level]
    if (operations === undefined) return operand()
    let value = binary(level + 1)
    while (Object.hasOwn(operations, tokens[at] ?? '')) {
      const result = operations[tokens[at++]!]!(value, binary(level + 1))
      value = BigInt.asIntN(64, BigInt(result ?? outside()))
    }
    return value
  }
  const expression = (): bigint => {
    const [name = '', operator = ''] = tokens.slice(at, at + 2)
    if (!/^[-+*]?=$/.test(operator)) return binary(0)
    at += 2
    if (operator === '=') return store(name, expression())
    const [old, value] = [lookup(name), expression()]
    return store(name, operator === '*=' ? old * value : old + (operator === '+=' ? value : -value))
  }
  const value = expression()
  return at === tokens.length ? value : outside()
}
