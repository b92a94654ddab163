import { NULL_CELL } from './rows.ts'
import { emptyList, itemAt, lastOf, type Multiset, recount } from './sorted-list.ts'

/** Computes an aggregate value by value. Its state is plain data that JSON can hold. */
export interface Accumulator<State = unknown> {
  create(): State
  /** A weight of -1 takes a value back. Returns the state, or undefined if it lacks that value. */
  add(state: State, value: string, weight: number): State | undefined
  cell(state: State): string
  /** For DISTINCT: the values that it has had. */
  seen?(state: State): Multiset
}

export const COUNT: Accumulator<number> = {
  create: () => 0,
  add: (count, _, weight) => (count + weight < 0 ? undefined : count + weight),
  cell: (count) => `,${count}`,
}

/** Sums integers or decimals. The unscaled sum is kept as a text where a number would round. */
export function exactSum(
  scale: number,
  isMean: boolean,
): Accumulator<[count: number, sum: number | string]> {
  return {
    create: () => [0, 0],
    add(state, value, weight) {
      if (state[0] + weight < 0) return undefined
      const digits = scale > 0 ? value.replace('.', '') : value
      const isShort = typeof state[1] === 'number' && digits.length < 16
      const sum = isShort ? Number(state[1]) + weight * Number(digits) : Number.NaN
      state[0] += weight
      state[1] = Number.isSafeInteger(sum)
        ? sum
        : String(BigInt(state[1]) + BigInt(weight) * BigInt(digits))
      return state
    },
    cell([count, sum]) {
      if (count === 0) return NULL_CELL
      if (isMean) return `,"${Number(sum) / (count * 10 ** scale)}"`
      if (scale === 0) return `,"${sum}"`
      const digits = String(sum)
        .replace('-', '')
        .padStart(scale + 1, '0')
      return `,"${Number(sum) < 0 ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}"`
    },
  }
}

/** The count of all values, the counts of NaN and each infinity, and the sum in parts. */
type FloatSum = [count: number, nans: number, highs: number, lows: number, ...parts: number[]]

const FIRST_PART = 4

/** Sums floats. With `retracts` nothing is rounded, so a value taken back leaves no error. */
export function floatSum(isMean: boolean, retracts: boolean): Accumulator<FloatSum> {
  return {
    create: () => [0, 0, 0, 0, 0],
    add(state, value, weight) {
      if (state[0] + weight < 0) return undefined
      state[0] += weight
      const number = value.endsWith('inf')
        ? Number(value.replace('inf', 'Infinity'))
        : Number(value)
      const sum = state[state.length - 1]! + weight * number
      if (!Number.isFinite(sum)) state[Number.isNaN(number) ? 1 : number > 0 ? 2 : 3] += weight
      else if (retracts) addExactly(state, FIRST_PART, weight * number)
      else state[FIRST_PART] = sum
      return state
    },
    cell(state) {
      if (state[0] === 0) return NULL_CELL
      let sum = (state[1] && Number.NaN) + (state[2] && Infinity) - (state[3] && Infinity)
      for (let at = FIRST_PART; at < state.length; at++) sum += state[at]!
      return `,"${isMean ? sum / state[0] : sum}"`
    },
  }
}

/** Shewchuk's summation: the parts from `first` on ascend, and their digits do not overlap. */
function addExactly(parts: number[], first: number, value: number): void {
  let sum = value
  let end = first
  for (let at = first; at < parts.length; at++) {
    const part = parts[at]!
    const next = sum + part
    const lost = Math.abs(sum) < Math.abs(part) ? sum - (next - part) : part - (next - sum)
    if (lost !== 0) parts[end++] = lost
    sum = next
  }
  parts[end] = sum
  if (parts.length > end + 1) parts.length = end + 1
}

/** Dekker's product: each factor is split into halves, whose products are not rounded. */
function addProduct(parts: number[], left: number, right: number): void {
  const halves = (value: number) => {
    const scaled = value * (2 ** 27 + 1)
    const high = scaled - (scaled - value)
    return [high, value - high]
  }
  for (const a of halves(left)) for (const b of halves(right)) addExactly(parts, 0, a * b)
}

/** The variance of larger values is NaN, since the sum of their squares could overflow. */
const MAX_SQUARED = 1e130

/** Computes a variance from exact sums, since the difference of rounded ones can be all error. */
export function variance(
  isSample: boolean,
  isRoot: boolean,
): Accumulator<[count: number, nans: number, sum: number[], squares: number[]]> {
  return {
    create: () => [0, 0, [], []],
    add(state, value, weight) {
      if (state[0] + weight < 0) return undefined
      const number = Number(value)
      state[0] += weight
      if (Math.abs(number) < MAX_SQUARED) {
        addExactly(state[2], 0, weight * number)
        addProduct(state[3], weight * number, number)
      } else state[1] += weight
      return state
    },
    cell([count, nans, sum, squares]) {
      const divisor = count * (count - Number(isSample))
      if (divisor === 0) return NULL_CELL
      const parts = [nans && Number.NaN]
      for (const part of squares) addProduct(parts, part, count)
      for (const a of sum) for (const b of sum) addProduct(parts, -a, b)
      const result = parts.reduce((total, part) => total + part) / divisor
      return `,"${isRoot ? Math.sqrt(result) : result}"`
    },
  }
}

/** Computes MIN or MAX. A value is a sort key in hexadecimal, followed by the result's cell. */
export function extreme(isMax: boolean, retracts: boolean): Accumulator {
  const cell = (value = '') => value.slice(value.indexOf(',')) || NULL_CELL
  const one: Accumulator<string> = {
    create: () => '',
    add: (best, value) => (best === '' || value > best === isMax ? value : best),
    cell,
  }
  const all: Accumulator<Multiset> = {
    create: emptyList,
    add: (set, value, weight) => (recount(set, value, weight) < 0 ? undefined : set),
    cell: (set) => cell((isMax ? lastOf(set) : itemAt(set, 0))?.[0]),
  }
  return retracts ? all : one
}

/** Keeps all values in the order of arrival, and computes the result from that list. */
export function sequence(result: (cells: readonly string[]) => string): Accumulator<string[]> {
  return {
    create: () => [],
    add(cells, value, weight) {
      if (weight > 0) cells.push(value)
      else if (cells[0] === value) cells.shift()
      else if (cells.includes(value)) cells.splice(cells.indexOf(value), 1)
      else return undefined
      return cells
    },
    cell: (cells) => (cells.length === 0 ? NULL_CELL : result(cells)),
  }
}

export function firstOrLast(isLast: boolean, retracts: boolean): Accumulator {
  const one: Accumulator<string> = {
    create: () => '',
    add: (kept, value) => (isLast ? value : kept || value),
    cell: (kept) => kept || NULL_CELL,
  }
  return retracts ? sequence((cells) => cells.at(isLast ? -1 : 0) ?? NULL_CELL) : one
}

export function distinct(inner: Accumulator): Accumulator<[Multiset, unknown]> {
  return {
    create: () => [emptyList(), inner.create()],
    add(state, value, weight) {
      const count = recount(state[0], value, weight)
      if (count === (weight > 0 ? 1 : 0)) state[1] = inner.add(state[1], value, weight)
      return count < 0 ? undefined : state
    },
    cell: (state) => inner.cell(state[1]),
    seen: (state) => state[0],
  }
}
