import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import type { Segment } from './segment.ts'

export class SegmentList {
  /** The offsets before or between segments that have no batch, and are not damage. */
  gaps: OffsetRange[]
  readonly #segments: Segment[]

  constructor(segments: Segment[], gaps: OffsetRange[]) {
    this.gaps = gaps
    this.#segments = segments
  }

  get count(): number {
    return this.#segments.length
  }

  get active(): Segment | undefined {
    return this.#segments.at(-1)
  }

  at(index: number): Segment | undefined {
    return this.#segments[index]
  }

  [Symbol.iterator](): IterableIterator<Segment> {
    return this.#segments.values()
  }

  /** Returns a copy, for callers that await something while the list may change. */
  toArray(): Segment[] {
    return [...this.#segments]
  }

  push(segment: Segment): void {
    this.#segments.push(segment)
  }

  insert(segment: Segment): void {
    this.#segments.splice(this.floorIndex(segment.baseOffset) + 1, 0, segment)
  }

  /**
   * Returns the index of the segment that contains `offset`, or of the first segment if the offset
   * is before it.
   */
  floorIndex(offset: number): number {
    const last = this.#segments.length - 1
    // Most reads are near the end.
    if (last >= 0 && this.#segments[last]!.baseOffset <= offset) return last
    let low = 0
    let high = last
    while (low < high) {
      const middle = (low + high + 1) >>> 1
      if (this.#segments[middle]!.baseOffset <= offset) low = middle
      else high = middle - 1
    }
    return low
  }

  behind(segment: Segment): Segment | undefined {
    return this.#segments[this.floorIndex(segment.baseOffset) + 1]
  }

  /** Reports whether a segment must have a batch from `offset` on, to end where the next begins. */
  mustReach(segment: Segment, offset: number): boolean {
    const next = segment.removed ? undefined : this.behind(segment)
    if (next === undefined || offset >= next.baseOffset) return false
    return !this.gaps.some(({ from, to }) => from <= offset && offset < to)
  }

  /** Reports whether these segments are in the list, next to each other. */
  has(segments: readonly Segment[]): boolean {
    const first = this.#indexOf(segments)
    return (
      first >= 0 && segments.every((segment, index) => this.#segments[first + index] === segment)
    )
  }

  /** Puts a segment in the place of `old`, which is empty if it fills a gap. */
  replace(old: readonly Segment[], replacement: Segment): void {
    const before = this.#segments.findLastIndex(
      ({ baseOffset }) => baseOffset < replacement.baseOffset,
    )
    this.#segments.splice(before + 1, old.length, replacement)
    for (const segment of old) segment.removed = true
  }

  #indexOf([first]: readonly Segment[]): number {
    return first === undefined ? -1 : this.#segments.indexOf(first)
  }

  shift(count: number): Segment[] {
    return this.#segments.splice(0, count)
  }

  /** Removes and returns the segments that start at or above `offset`, last first. */
  popFrom(offset: number): Segment[] {
    this.gaps = this.gaps.filter(({ from }) => from < offset)
    const first = this.#segments.findIndex(({ baseOffset }) => baseOffset >= offset)
    return first === -1 ? [] : this.#segments.splice(first).reverse()
  }

  get sizeBytes(): number {
    let sum = 0
    for (const segment of this.#segments) sum += segment.sizeBytes
    return sum
  }
}
