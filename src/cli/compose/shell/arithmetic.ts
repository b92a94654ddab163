// Bash computes with 64 bits. just-bash has 53, and only 32 for the operators on bits.
import type { CommandNode } from 'just-bash'
import { fieldOf, isCommand, literalOf, nodesIn } from './syntax.ts'

const ON_BITS = /^(<<|>>|[&|^~])=?$/
/** Arithmetic in a plain word, which `declare -i` or a later expression may evaluate. */
const LARGE_IN_TEXT = /\d ?(<<|>>|\*\*)=? ?\d/

type Variables = ReadonlyMap<string, string>

/**
 * Returns a test of whether the arithmetic of a command may lose bits, or undefined if it has none.
 * It also turns `A << B` into `A * 2 ** B`, since sizes are often written as shifts.
 */
export function overflowTestOf(command: CommandNode): ((now: Variables) => boolean) | undefined {
  if (isCommand(command)) {
    const evaluates = /^(declare|local|typeset)$/.test(literalOf(command.name) ?? '')
    const parts = ownNodes([command.assignments, evaluates && command.args])
    const texts = parts.map((part) => fieldOf(part, 'value') || fieldOf(part, 'pattern'))
    if (LARGE_IN_TEXT.test(texts.join(''))) return () => true
  }
  const all = ownNodes(command).filter((node) => fieldOf(node, 'type') === 'ArithmeticExpression')
  for (const whole of all) {
    for (const shift of ownNodes(whole).filter((node) => fieldOf(node, 'operator') === '<<')) {
      const power = { ...shift, operator: '**', left: { type: 'ArithNumber', value: 2 } }
      Object.assign(shift, { operator: '*', right: power })
      // just-bash would parse this text again.
      Reflect.deleteProperty(whole, 'originalText')
    }
  }
  return all.length === 0 ? undefined : (now) => all.some((it) => boundOf(it, now) === Infinity)
}

/** Reports whether arithmetic has `${MAP[$1]}` for one of `maps`. just-bash takes that for 0. */
export function hasArgumentAsKey(command: CommandNode, maps: ReadonlySet<string>): boolean {
  return ownNodes(command).some((node) => {
    const [, name = ''] = /^(\w+)\[[^\]]{0,200}\$\{?[\d#@*]/.exec(fieldOf(node, 'content')) ?? []
    return maps.has(name)
  })
}

function ownNodes(tree: unknown): object[] {
  return [...nodesIn(tree, (node) => fieldOf(node, 'type') !== 'Statement')]
}

/** Returns the most that an expression amounts to: NaN if unknown, infinity if it may be inexact. */
function boundOf(node: object, variables: Variables): number {
  if (fieldOf(node, 'array') !== '') return Number.NaN
  const name = fieldOf(node, 'name') || fieldOf(node, 'variable') || fieldOf(node, 'content')
  const [variable = '', fallback = 0] = name.split(':-')
  const named = name === '' ? [] : [Math.abs(Number(variables.get(variable) || fallback))]
  const operands = Object.values(node).flatMap((below: unknown) => {
    if (typeof below === 'number') return below
    return typeof below === 'object' && below !== null ? boundOf(below, variables) : []
  })
  const values = [...named, ...operands]
  const [left = Number.NaN, right = 0] = values
  const operator = fieldOf(node, 'operator')
  let bound = Math.max(left, ...values)
  if (/^[-+]=?$/.test(operator)) bound = left + right
  else if (/^\*=?$/.test(operator)) bound = left * right
  else if (operator === '**') bound = Number.isNaN(right) ? Infinity : left ** right
  else if (/^(<<=|>>=?)$/.test(operator)) bound = Math.max(1, left) * 2 ** right
  if (ON_BITS.test(operator) && !(bound < 2 ** 31)) return Infinity
  return [bound, ...values].some((each) => each >= Number.MAX_SAFE_INTEGER) ? Infinity : bound
}
