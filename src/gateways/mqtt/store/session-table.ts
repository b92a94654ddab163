import { createHash } from 'node:crypto'
import { NO_RECORD } from '../../../records/expected-offset.ts'
import { isShared } from '../model/filters.ts'
import { filterOfPart, type PartChange, SessionParts, withoutParts } from './session-parts.ts'
import { expiresAtMs, type Holder, type SessionRecord, willAtMs } from './session-record.ts'
import type { StateLog, Stored } from './state-log.ts'
import { decode, encode, Kind } from './topic.ts'

/** A stored session, with what every node must know of it without parsing it again. */
export interface SessionRow extends Stored {
  readonly holder: Holder | undefined
  /** When the session expires or its will is due. It applies only while no connection has it. */
  readonly dueMs: number
  readonly hasParts: boolean
  /** The session's shared subscriptions, except those that are stored in separate records. */
  readonly sharedFilters: readonly string[]
}

const ROW_BYTES = 300
const PART_BYTES = 100
/** A longer session is stored in parts, so that a change writes only those that it touches. */
const MAX_WHOLE_LENGTH = 4 * 1024
/** The version of a session that is split up. */
const VERSION_WITH_PARTS = 2
const DIGEST_LENGTH = 22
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
  /** The further records of large sessions, by the hash of the session's name. */
  readonly #parts = new Map<string, SessionParts>()
  /** Changes of those records, by the same hash. They apply with the session's next own record. */
  readonly #pending = new Map<string, PartChange[]>()

  constructor(log: StateLog) {
    this.#log = log
    log.on(Kind.session, (name, { offset, value }) => this.#apply(name, offset, value?.toString()))
    log.on(Kind.part, (key, { value }) => {
      const changes = this.#pending.getOrInsertComputed(key.slice(0, DIGEST_LENGTH), () => [])
      changes.push([key.slice(DIGEST_LENGTH + 1), value?.toString()])
    })
  }

  recordOf(name: string): SessionRecord | undefined {
    const own = this.ownRecordOf(name)
    const parts = this.rows.get(name)?.hasParts ? this.#parts.get(digestOf(name)) : undefined
    return own && parts ? parts.addedTo(own) : own
  }

  /** Returns the session's own record, without what a large session stores in further records. */
  ownRecordOf(name: string): SessionRecord | undefined {
    const { text, hasParts } = this.rows.get(name) ?? {}
    return decode<SessionRecord>(text, hasParts ? VERSION_WITH_PARTS : undefined)
  }

  offsetOf(name: string): number {
    return this.rows.get(name)?.offset ?? NO_RECORD
  }

  /** Whether a persistent session has this shared subscription. */
  uses(filter: string): boolean {
    return this.#uses.has(filter)
  }

  /**
   * Stores a session as `StateLog.replace` does. For a session stored in parts, `filters` may say
   * which subscriptions have changed, and `record` then needs no others.
   */
  replace(
    name: string,
    expectedOffset: number,
    record: SessionRecord | undefined,
    keepsTrying: boolean,
    filters?: readonly string[],
  ): Promise<number | undefined> {
    const whole = filters === undefined ? record && encode(record) : undefined
    const isLarge = whole === undefined || whole.length > MAX_WHOLE_LENGTH
    const large = isLarge ? record : undefined
    const text = large ? encode(withoutParts(large), VERSION_WITH_PARTS) : whole
    const digest = digestOf(name)
    const parts = (this.#parts.get(digest) ?? new SessionParts())
      .changesTo(large, filters)
      .map(([part, value]): PartChange => [`${digest}/${part}`, value])
    return this.#log.replace({ kind: Kind.session, name, expectedOffset, text, parts, keepsTrying })
  }

  #apply(name: string, offset: number, text: string | undefined): void {
    const before = this.rows.get(name)
    const row = text === undefined ? undefined : rowOf(offset, text)
    if (row === undefined) this.rows.delete(name)
    else this.rows.set(name, row)
    this.#count(name, row, 1)
    if (this.#pending.size > 0) this.#applyParts(digestOf(name))
    this.#count(name, before, -1)
    this.onChange?.(name, row)
  }

  #applyParts(digest: string): void {
    const parts = this.#parts.getOrInsertComputed(digest, () => new SessionParts())
    for (const change of this.#pending.get(digest) ?? []) {
      const [name, text] = change
      this.#countPart(name, text, 1)
      this.#countPart(name, parts.apply(change), -1)
    }
    this.#pending.delete(digest)
    if (parts.isEmpty) this.#parts.delete(digest)
  }

  #countPart(name: string, text: string | undefined, sign: 1 | -1): void {
    if (text === undefined) return
    this.sizeBytes += sign * (PART_BYTES + name.length + text.length)
    const filter = filterOfPart(name)
    if (filter !== undefined && isShared(filter)) this.#countUse(filter, sign)
  }

  #count(name: string, row: SessionRow | undefined, sign: 1 | -1): void {
    if (row === undefined) return
    this.sizeBytes += sign * (ROW_BYTES + name.length + (row.text?.length ?? 0))
    for (const filter of row.sharedFilters) this.#countUse(filter, sign)
  }

  #countUse(filter: string, sign: 1 | -1): void {
    const count = (this.#uses.get(filter) ?? 0) + sign
    if (count > 0) this.#uses.set(filter, count)
    else {
      this.#uses.delete(filter)
      this.onUnused?.(filter)
    }
  }
}

/** Hashes a session's name for the keys of its further records, as a client id may be long. */
function digestOf(name: string): string {
  return createHash('sha256').update(name).digest('base64url').slice(0, DIGEST_LENGTH)
}

function rowOf(offset: number, text: string): SessionRow {
  const own = decode<SessionRecord>(text, VERSION_WITH_PARTS)
  const hasParts = own !== undefined
  const record = own ?? decode<SessionRecord>(text)
  if (record === undefined) {
    return { offset, text, holder: undefined, dueMs: Infinity, hasParts, sharedFilters: NONE }
  }
  const dueMs = record.inbound?.searchFrom ? 0 : Math.min(willAtMs(record), expiresAtMs(record))
  const shared = record.outbound?.subscriptions.map(({ filter }) => filter).filter(isShared)
  return {
    offset,
    text,
    holder: record.holder,
    dueMs,
    hasParts,
    sharedFilters: shared?.length ? shared : NONE,
  }
}
