import { createHash } from 'node:crypto'

/** The unfinished records of one key. */
interface Line {
  readonly id: string
  length: number
  lastOffset: number
  /** Whether its first record has failed, or takes long. */
  isStuck: boolean
}

interface Entry {
  readonly line: Line
  readonly offset: number
  previous: Entry | undefined
  next: Entry | undefined
  isAdjoining: boolean
}

/** Longer keys are kept as their hash. */
const MAX_KEY_BYTES = 64
/** Fewer records are not worth parking. */
export const LONG_LINE = 50

export function keyIdOf(key: Buffer): string {
  if (key.length <= MAX_KEY_BYTES) return key.toString('latin1')
  return createHash('sha256').update(key).digest('binary')
}

/** The unfinished records of a partition, in a line for each key. */
export class KeyOrder {
  readonly #byOffset = new Map<number, Entry>()
  readonly #lines = new Map<string, Line>()
  readonly #longLines = new Set<Line>()
  #adjoiningCount = 0

  /**
   * Untouched records that wait for the one at the offset before theirs. They make the stored state
   * no longer, since no gap can open before them.
   */
  get adjoiningCount(): number {
    return this.#adjoiningCount
  }

  /** The offsets of a key must ascend. Returns true if the record has to wait for an earlier one. */
  add(offset: number, id: string, isUntouched: boolean): boolean {
    const line = this.#lines.get(id) ?? { id, length: 0, lastOffset: -1, isStuck: false }
    const previous = this.#byOffset.get(line.lastOffset)
    const isAdjoining = isUntouched && previous?.offset === offset - 1
    const entry = { line, offset, previous, next: undefined, isAdjoining }
    if (isAdjoining) this.#adjoiningCount++
    if (previous !== undefined) previous.next = entry
    else this.#lines.set(id, line)
    line.lastOffset = offset
    if (++line.length === LONG_LINE) this.#longLines.add(line)
    this.#byOffset.set(offset, entry)
    return previous !== undefined
  }

  lineOf(id: string): Readonly<Line> | undefined {
    return this.#lines.get(id)
  }

  /** Marks the lines that begin with one of these records. */
  markStuck(firstOffset: number, lastOffset: number): void {
    for (let offset = firstOffset; offset <= lastOffset; offset++) {
      const entry = this.#byOffset.get(offset)
      if (entry !== undefined && entry.previous === undefined) entry.line.isStuck = true
    }
  }

  /** Returns the long lines that are stuck, the longest first. */
  stuckLines(): Readonly<Line>[] {
    const stuck = [...this.#longLines].filter(({ isStuck }) => isStuck)
    return stuck.sort((left, right) => right.length - left.length)
  }

  /** Returns the offset of the unfinished record before this one in its line. */
  before(offset: number): number | undefined {
    return this.#byOffset.get(offset)?.previous?.offset
  }

  after(offset: number): number | undefined {
    return this.#byOffset.get(offset)?.next?.offset
  }

  isAdjoining(offset: number): boolean {
    return this.#byOffset.get(offset)?.isAdjoining === true
  }

  /** From now on, the record does not count as adjoining. */
  touch(offset: number): void {
    this.#touch(this.#byOffset.get(offset))
  }

  #touch(entry: Entry | undefined): void {
    if (entry?.isAdjoining !== true) return
    entry.isAdjoining = false
    this.#adjoiningCount--
  }

  /** Returns the offset of the record that has become the first of its key, if there is one. */
  remove(offset: number): number | undefined {
    const entry = this.#byOffset.get(offset)
    if (entry === undefined) return undefined
    this.#byOffset.delete(offset)
    const { line, previous, next } = entry
    this.#touch(entry)
    this.#touch(next)
    if (previous !== undefined) previous.next = next
    else line.isStuck = false
    if (next !== undefined) next.previous = previous
    else if (previous !== undefined) line.lastOffset = previous.offset
    else this.#lines.delete(line.id)
    if (line.length-- === LONG_LINE) this.#longLines.delete(line)
    return previous === undefined ? next?.offset : undefined
  }
}
