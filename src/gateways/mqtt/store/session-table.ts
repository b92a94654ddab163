import { NO_RECORD } from '../../../records/expected-offset.ts'
import { isShared } from '../model/filters.ts'
import { expiresAtMs, type Holder, type SessionRecord, willAtMs } from './session-record.ts'
import type { StateLog, Stored } from './state-log.ts'
import { decode, encode, Kind } from './topic.ts'

/** A stored session, with what every node must know of it without parsing it again. */
export interface SessionRow extends Stored {
  readonly holder: Holder | undefined
  /** When something has to be done, unless it has a holder. */
  readonly dueMs: number
  readonly sharedFilters: readonly string[]
}

const ROW_BYTES = 300
const NONE: readonly string[] = []

/** The sessions of the cluster, as the state topic has them. */
export class SessionTable {
  readonly rows = new Map<string, SessionRow>()
  sizeBytes = 0
  onChange: ((name: string, row: SessionRow | undefined) => void) | undefined
  /** Called when no session has the shared subscription any more. */
  onUnused: ((filter: string) => void) | undefined
  readonly #log: StateLog
  readonly #uses = new Map<string, number>()

  constructor(log: StateLog) {
    this.#log = log
    log.on(Kind.session, (name, { offset, value }) => this.#apply(name, offset, value?.toString()))
  }

  recordOf(name: string): SessionRecord | undefined {
    return decode<SessionRecord>(this.rows.get(name)?.text)
  }

  offsetOf(name: string): number {
    return this.rows.get(name)?.offset ?? NO_RECORD
  }

  /** Whether a persistent session has this shared subscription. */
  uses(filter: string): boolean {
    return this.#uses.has(filter)
  }

  /** See `StateLog.replace`. */
  replace(
    name: string,
    expectedOffset: number,
    record: SessionRecord | undefined,
    keepsTrying: boolean,
  ): Promise<number | undefined> {
    const text = record && encode(record)
    return this.#log.replace({ kind: Kind.session, name, expectedOffset, text, keepsTrying })
  }

  #apply(name: string, offset: number, text: string | undefined): void {
    const before = this.rows.get(name)
    const row = text === undefined ? undefined : rowOf(offset, text)
    if (row === undefined) this.rows.delete(name)
    else this.rows.set(name, row)
    this.#count(name, row, 1)
    this.#count(name, before, -1)
    this.onChange?.(name, row)
  }

  #count(name: string, row: SessionRow | undefined, sign: 1 | -1): void {
    if (row === undefined) return
    this.sizeBytes += sign * (ROW_BYTES + name.length + (row.text?.length ?? 0))
    for (const filter of row.sharedFilters) {
      const count = (this.#uses.get(filter) ?? 0) + sign
      if (count > 0) this.#uses.set(filter, count)
      else {
        this.#uses.delete(filter)
        this.onUnused?.(filter)
      }
    }
  }
}

function rowOf(offset: number, text: string): SessionRow {
  const record = decode<SessionRecord>(text)
  if (record === undefined) {
    return { offset, text, holder: undefined, dueMs: Infinity, sharedFilters: NONE }
  }
  const dueMs = record.inbound?.searchFrom ? 0 : Math.min(willAtMs(record), expiresAtMs(record))
  const shared = record.outbound?.subscriptions.map(({ filter }) => filter).filter(isShared)
  return {
    offset,
    text,
    holder: record.holder,
    dueMs,
    sharedFilters: shared?.length ? shared : NONE,
  }
}
