import { createHash } from 'node:crypto'

/** The unfinished records of one key. */
interface Line {
  readonly id: string
  length: number
  lastOffset: number
  /** True if the key's first unfinished record has failed, or its lease has been extended. */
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
/** The records of a key are parked (see `ParkedKeys`) only if there are at least this many. */
export const LONG_LINE = 50

export function keyIdOf(key: Buffer): string {
  if (key.length <= MAX_KEY_BYTES) return key.toString('latin1')
  return createHash('sha256').update(key).digest('binary')
}

/** The unfinished records of a partition, in one queue (a `Line`) for each key. */
export class KeyOrder {
  readonly #byOffset = new Map<number, Entry>()
  readonly #lines = new Map<string, Line>()
  readonly #longLines = new Set<Line>()
  #adjoiningCount = 0

  /**
   * The number of never-delivered records that wait for the record at the offset just before
   * theirs. They do not enlarge the stored state, since no finished record can come in between.
   */
  get adjoiningCount(): number {
    return this.#adjoiningCount
  }

  /** Queues a record, in offset order. Returns true if an earlier one of its key is unfinished. */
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

  /** Marks each key whose first unfinished record is in this offset range as failing or slow. */
  markStuck(firstOffset: number, lastOffset: number): void {
    for (let offset = firstOffset; offset <= lastOffset; offset++) {
      const entry = this.#byOffset.get(offset)
      if (entry !== undefined && entry.previous === undefined) entry.line.isStuck = true
    }
  }

  /** Returns the queues of failing or slow keys that are long enough to park, longest first. */
  stuckLines(): Readonly<Line>[] {
    const stuck = [...this.#longLines].filter(({ isStuck }) => isStuck)
    return stuck.sort((left, right) => right.length - left.length)
  }

  /** Returns the offset of the previous unfinished record with the same key. */
  before(offset: number): number | undefined {
    return this.#byOffset.get(offset)?.previous?.offset
  }

  after(offset: number): number | undefined {
    return this.#byOffset.get(offset)?.next?.offset
  }

  isAdjoining(offset: number): boolean {
    return this.#byOffset.get(offset)?.isAdjoining === true
  }

  /** Stops counting the record in `adjoiningCount`. */
  touch(offset: number): void {
    this.#touch(this.#byOffset.get(offset))
  }

  #touch(entry: Entry | undefined): void {
    if (entry?.isAdjoining !== true) return
    entry.isAdjoining = false
    this.#adjoiningCount--
  }

  /** Removes a record. If it was the first of its key, returns the offset of the key's next one. */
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
