import { NameMap } from '../../../../base/name-map.ts'
import { NO_WATERMARK } from '../plan/window-spec.ts'
import { Lines, Output, type Row } from './rows.ts'
import { emptyList, insert, itemAt, type SortedList, takeFirst } from './sorted-list.ts'

/** A timer fires when the watermark reaches its time, which is in microseconds. */
export type Timer = [time: number, key: string, ...rest: unknown[]]

/** A line of input or stored state that is not a row. See docs/formats/query-state-format.md. */
export type Event<State = unknown, Of = Timer> =
  | [
      kind: 'clock',
      nowMs: number,
      ttlMs: number,
      keepsEmpty?: boolean,
      isByEntry?: boolean,
      hasDelay?: boolean,
    ]
  | [kind: 'watermark', watermark: number]
  | [kind: 'key', key: string, state: State]
  | [kind: 'used', name: string, usedMs: number]
  | [kind: 'timer', timer: Of]

/** Output is passed on in pieces of this size, since one row can cause many. */
const OUTPUT_BYTES = 4 * 1024 * 1024
const MAP_ENTRY_BYTES = 48

export function eventLine(event: Event): string {
  return `${JSON.stringify(event)}\n`
}

/**
 * A stateful step of a query, which keeps plain data for each key. That state depends only on the
 * lines that it has read, so a snapshot and the lines after it restore it.
 */
export abstract class Operator<State = unknown, Of extends Timer = Timer> {
  readonly output = new Output()
  watermark = NO_WATERMARK
  /** Whether the time to live applies. */
  readonly expires: boolean = true
  /** How far its watermark stays behind that of its input. */
  readonly waitMs: number = 0
  protected readonly states = new NameMap<State>()
  protected readonly timers: SortedList<Of> = emptyList()
  /** Whether a group stays after its last row is taken back, as the last clock event has said. */
  protected keepsEmpty = false
  /** Whether a row at the watermark is in time: from format 15, if the watermark has no delay. */
  protected takesEqualTimes = false
  /** When each key or entry was last written, the oldest first. Only a time to live fills it. */
  readonly #usedMs = new NameMap<number>()
  #nowMs: number | undefined
  #isByEntry = false

  /** The number of keys, plus that of the rows which wait for the watermark. */
  get rowCount(): number {
    return this.timers.reduce((sum, { length }) => sum + length, this.states.size)
  }

  /** Processes a page of lines, and yields whenever the caller has to empty `output`. */
  *read(page: Buffer): Generator<void> {
    const lines = new Lines(page)
    for (let first = lines.peek(); first !== undefined; first = lines.peek()) {
      if (first === '[') yield* this.#onEvent(JSON.parse(lines.line()))
      else this.#onRow(lines.row())
      if (this.output.sizeBytes > OUTPUT_BYTES) yield
    }
  }

  *snapshot(): Generator<string> {
    yield eventLine(['clock', 0, 0, this.keepsEmpty, this.#isByEntry])
    yield eventLine(['watermark', this.watermark])
    for (const [key, state] of this.states) yield eventLine(['key', key, state])
    for (const [key, ms] of this.#usedMs) yield eventLine(['used', key, ms])
    for (const run of this.timers) for (const timer of run) yield eventLine(['timer', timer])
  }

  firesAt(watermark: number): boolean {
    return (itemAt(this.timers, 0)?.[0] ?? Infinity) <= lastMicrosecondOf(watermark)
  }

  /** Estimates the memory of the state. This walks over all of the state. */
  sizeBytes(): number {
    let bytes = sizeOf(this.timers) + MAP_ENTRY_BYTES * (this.states.size + 2 * this.#usedMs.size)
    for (const [key, state] of this.states) bytes += sizeOf(key) + sizeOf(state)
    if (this.#isByEntry) for (const name of this.#usedMs.keys()) bytes += sizeOf(name)
    return bytes
  }

  protected abstract apply(row: Row): void

  protected fire?(timer: Of): void

  /** Called when no update is half applied, so that the resulting changes can be sent. */
  protected settle?(): void

  protected keep(key: string, state: State): void {
    this.states.set(key, state)
  }

  protected forget(key: string): void {
    this.states.delete(key)
  }

  /** Returns the entries of a key's state that expire on their own. The empty text is the key. */
  protected entriesOf(_: State): string[] {
    return ['']
  }

  protected forgetEntry?(key: string, state: State, entry: string): void

  /** Notes that an entry was written, which starts its time to live again. */
  protected renew(key: string, entry = ''): void {
    if (this.#isByEntry && this.#nowMs !== undefined) this.#use(nameOf(key, entry), this.#nowMs)
  }

  #use(name: string, ms: number): void {
    if (this.#usedMs.get(name) === ms) return
    this.#usedMs.delete(name)
    this.#usedMs.set(name, ms)
  }

  #onRow(row: Row): void {
    this.apply(row)
    if (!this.#isByEntry && this.#nowMs !== undefined) this.#use(row.key, this.#nowMs)
  }

  *#onEvent(event: Event<State, Of>): Generator<void> {
    this.settle?.()
    if (event[0] === 'key') this.keep(event[1], event[2])
    else if (event[0] === 'used') this.#usedMs.set(event[1], event[2])
    else if (event[0] === 'timer') insert(this.timers, event[1])
    else if (event[0] === 'clock') {
      this.keepsEmpty = event[3] === true
      this.takesEqualTimes = event[4] !== undefined && event[5] !== true
      this.#follow(event[4] === true)
      this.#expire(event[1], this.expires ? event[2] : 0)
    } else {
      this.watermark = event[1]
      const upTo = lastMicrosecondOf(this.watermark)
      for (let timer = takeFirst(this.timers, upTo); timer; timer = takeFirst(this.timers, upTo)) {
        this.fire?.(timer)
        if (this.output.sizeBytes > OUTPUT_BYTES) yield
      }
    }
  }

  #expire(nowMs: number, ttlMs: number): void {
    const used = this.#usedMs
    this.#nowMs = ttlMs > 0 ? nowMs : undefined
    if (ttlMs === 0) used.clear()
    // State from before the script had a time to live counts as written at this moment.
    else if (used.size === 0) for (const key of this.states.keys()) this.#useAll(key, nowMs)
    for (const [name, ms] of used) {
      if (ms > nowMs - ttlMs) break
      used.delete(name)
      const [key = '', entry] = name.split('\t')
      const state = this.states.get(key)
      if (entry === undefined) this.forget(key)
      else if (state !== undefined) this.forgetEntry?.(key, state, entry)
    }
  }

  #useAll(key: string, ms: number): void {
    const state = this.states.get(key)
    if (state === undefined) return
    for (const entry of this.#isByEntry ? this.entriesOf(state) : [''])
      this.#use(nameOf(key, entry), ms)
  }

  /** When the rule changes, all entries of a key count as written with its last one. */
  #follow(isByEntry: boolean): void {
    if (isByEntry === this.#isByEntry) return
    this.#isByEntry = isByEntry
    const used = [...this.#usedMs]
    this.#usedMs.clear()
    for (const [name, ms] of used) this.#useAll(name.split('\t')[0]!, ms)
  }
}

/** Neither a key nor an entry has a tab, which separates the fields of a line. */
function nameOf(key: string, entry: string): string {
  return entry === '' ? key : `${key}\t${entry}`
}

export function lastMicrosecondOf(ms: number): number {
  return ms * 1000 + 999
}

function sizeOf(data: unknown): number {
  if (typeof data === 'string') return 20 + data.length
  if (!Array.isArray(data)) return 8
  let bytes = 48 + 8 * data.length
  for (const item of data) bytes += sizeOf(item)
  return bytes
}
