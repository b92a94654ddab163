import { getHeapStatistics } from 'node:v8'
import type { SeededRandom } from '../sim/seeded-random.ts'

export type Input = string | Buffer

export interface Parser {
  readonly name: string
  /** Valid inputs, from which all others are made. */
  readonly seeds: readonly Input[]
  /** Inputs that showed a fault. They may be refused. */
  readonly findings?: readonly Input[]
  /** For what runs only in the command of the user who wrote the input. */
  readonly hasNoBudget?: true
  /** Whether callers turn this error into a clear refusal. */
  isRefusal(error: Error): boolean
  /** Parses the input, and asserts what is cheap to know about the result. */
  run(input: Buffer): unknown
}

const OF_THE_RUNTIME =
  /^(Maximum call stack|Maximum BigInt|Invalid (array|string|time|count|typed) )/

/** Errors of these classes are refusals, unless Node has thrown them. */
export function oneOf(...classes: readonly (abstract new (...parts: never[]) => Error)[]) {
  return (error: Error) =>
    classes.some((each) =>
      each === Error ? error.constructor === Error : error instanceof each,
    ) &&
    !OF_THE_RUNTIME.test(error.message) &&
    !('code' in error && `${error.code}`.startsWith('ERR_'))
}

/** For a target whose parser returns its refusal. */
export class Refused extends Error {}

/** What an input may cost. The fixed parts cover the compiler and the collector. */
const BUDGET = { us: 50_000, usPerByte: 3, bytes: 16 * 2 ** 20, bytesPerByte: 1024 }
/** Code that runs for the first time is slow, so only the cheapest attempt counts. */
const ATTEMPTS = 3

/**
 * Returns whether the parser accepts the input. Throws if it fails with anything but a refusal, or
 * takes more than `slack` times its budget.
 */
export async function check(parser: Parser, input: Buffer, slack = 1): Promise<boolean> {
  const maxUs = slack * (BUDGET.us + BUDGET.usPerByte * input.length)
  const maxBytes = slack * (BUDGET.bytes + BUDGET.bytesPerByte * input.length)
  for (let attempt = 1; ; attempt++) {
    const [usBefore, bytesBefore] = [processorUs(), memoryBytes()]
    const isAccepted = await accepts(parser, input)
    const [us, bytes] = [processorUs() - usBefore, memoryBytes() - bytesBefore]
    if (parser.hasNoBudget || (us <= maxUs && bytes <= maxBytes)) return isAccepted
    if (attempt < ATTEMPTS) continue
    const cost = us > maxUs ? `time: ${us} µs` : `memory: ${bytes} bytes`
    throw new Error(`over the budget of ${cost} for ${input.length} bytes`)
  }
}

export async function accepts(parser: Parser, input: Buffer): Promise<boolean> {
  try {
    await parser.run(input)
    return true
  } catch (error) {
    if (error instanceof Error && parser.isRefusal(error)) return false
    throw error
  }
}

export function processorUs(): number {
  const { user, system } = process.cpuUsage()
  return user + system
}

/** Its growth includes garbage that is not collected yet, and never exceeds what was allocated. */
function memoryBytes(): number {
  const { used_heap_size, external_memory } = getHeapStatistics()
  return used_heap_size + external_memory
}

/**
 * Repeats a slice until the input has about `bytes`, which shows cost that grows faster than size.
 * Two slices make nesting, and numbered copies make distinct names.
 */
export function blownUp(input: Buffer, bytes: number, random: SeededRandom): Buffer {
  const text = input.toString('latin1')
  const sliceFrom = (from: number) => {
    const start = random.between(from, text.length)
    return [start, Math.min(text.length, start + random.between(1, random.pick([1, 4, 16, 64])))]
  }
  const [start, end] = sliceFrom(0)
  const [from, to] = random.oneIn(3) ? sliceFrom(end!) : [end, end]
  const [first, second] = [text.slice(start, end), text.slice(from, to)]
  const count = Math.floor(bytes / Math.max(1, first.length + second.length))
  const numbered = (_: unknown, index: number) => first.replace(/[a-z]\b/, `$&${index}`)
  const copies = random.oneIn(3)
    ? Array.from({ length: count >> 1 }, numbered).join('')
    : first.repeat(count)
  const parts = [text.slice(0, start), copies, text.slice(end, from), second.repeat(count)]
  return Buffer.from(parts.join('') + text.slice(to), 'latin1')
}
