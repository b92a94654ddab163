// The comparisons of `test`, `[` and `[[`.
import { integerOf } from './arithmetic.ts'
import type { Expander } from './expand.ts'
import { matchesGlob, posixPattern, quoted } from './patterns.ts'
import { type ShellState, shown } from './state.ts'
import { literalOf, OutsideGrammar, type Word } from './syntax.ts'
import { type Mark, markIn, markOfSplit, type Status } from './unknowns.ts'

const ORDERS = new Map<string, (left: bigint, right: bigint) => boolean>([
  ['-eq', (left, right) => left === right],
  ['-ne', (left, right) => left !== right],
  ['-lt', (left, right) => left < right],
  ['-le', (left, right) => left <= right],
  ['-gt', (left, right) => left > right],
  ['-ge', (left, right) => left >= right],
])

function statusOf(state: ShellState, holds: () => boolean | Mark): Status {
  const result = state.orUnknown(holds)
  return typeof result === 'string' ? result : Number(!result)
}

export function test(args: readonly string[], state: ShellState): Status {
  return statusOf(state, () => markOfSplit(args) ?? holds(args, state))
}

/** Makes one comparison within `[[ … ]]`. */
export function compare(words: readonly Word[], state: ShellState, expander: Expander): Status {
  const operator = (words.length === 3 && literalOf(words[1])) || ''
  const isPattern = /^(==?|!=|=~)$/.test(operator)
  const quote = (text: string) =>
    operator === '=~' ? text.replace(/[\\.*+?^$|()[\]{}]/g, '\\$&') : quoted(text)
  const args = words.map((word, at) =>
    expander.text(word, at === 2 && isPattern ? quote : undefined),
  )
  const [left = '', , right = ''] = args
  const status = statusOf(state, () => {
    if (ORDERS.has(operator)) {
      return holds([expander.number(left || '0'), operator, expander.number(right || '0')], state)
    }
    if (!isPattern) return holds(args, state)
    if (operator === '=~') return markIn(left, right) ?? matches(left, right, state)
    return markIn(left, right) ?? matchesGlob(right, left) === (operator !== '!=')
  })
  if (operator === '=~' && typeof status === 'string')
    state.change('BASH_REMATCH', { doubt: status })
  return status
}

function matches(text: string, pattern: string, state: ShellState): boolean {
  const matcher = posixPattern(pattern, true).matcher(text)
  const length = matcher.find() ? matcher.groupCount() + 1 : 0
  const groups = Array.from({ length }, (_, index) => matcher.group(index) ?? '')
  state.setAll('BASH_REMATCH', groups)
  // Libraries differ in what the groups get if there are alternatives.
  if (pattern.includes('|')) state.change('BASH_REMATCH', { doubt: state.unknown('these groups') })
  return length > 0
}

function holds(args: readonly string[], state: ShellState): boolean | Mark {
  const [first = '', second = '', third = ''] = args
  const order = ORDERS.get(second)
  if (args.length === 3 && (order || /^(==?|!=)$/.test(second))) {
    return (
      markIn(first, third) ??
      order?.(integerOf(first), integerOf(third)) ??
      (first === third) === (second !== '!=')
    )
  }
  if (args.length <= 1) return isFilled(first)
  if (first === '!' && args.length <= 4) return negated(holds(args.slice(1), state))
  if (args.length === 2 && first === '-n') return isFilled(second)
  if (args.length === 2 && first === '-z') return negated(isFilled(second))
  if (args.length === 2 && /^-[edfrsx]$/.test(first)) return hasFile(first, second, state)
  if (markIn(...args)) return markIn(...args)!
  throw new OutsideGrammar('this test')
}

function negated(result: boolean | Mark): boolean | Mark {
  return typeof result === 'string' ? result : !result
}

function isFilled(text: string): boolean | Mark {
  return /[!-~]/.test(text) || (markIn(text) ?? text !== '')
}

function hasFile(option: string, name: string, state: ShellState): boolean | Mark {
  const { files } = state.machine
  const path = state.pathOf(name)
  const doubt = files.doubted.get(path)
  if (name === '' || doubt !== undefined) return doubt ?? false
  const file = files.read(path)
  if (file !== undefined) return option === '-s' ? isFilled(state.read(path)) : option !== '-d'
  if (files.isFolder(path)) return option !== '-f'
  return markIn(path) ?? (files.mayBeInImage(path) && state.unknown(`the file ${shown(path)}`))
}
