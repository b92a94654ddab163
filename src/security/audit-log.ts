import { loggable } from '../base/loggable.ts'
import type { Clock, Logger } from '../env/env.ts'

export interface AuditEntry {
  /** The name of the Kafka API, or of the request to another port. */
  readonly api: string
  /** The authenticated principal, which a failed login lacks. */
  readonly principal?: string
  readonly remoteAddress: string
  /** The names of what is changed or refused. Values are left out, because they may be secret. */
  readonly what: readonly string[] | undefined
  readonly errors: readonly string[]
  readonly more: object
}

/** The value of the field `name` in each line of the audit log. */
export const AUDIT = 'audit'
const MAX_SUBJECTS = 20
/** The same refusal is logged at most once in this time, with the number of repetitions. */
const SILENCE_MS = 10_000
const MAX_REMEMBERED = 1_000

/** Who changed what, and who was refused. */
export class AuditLog {
  readonly #logger: Logger
  readonly #clock: Clock
  readonly #refusals = new Map<string, { toldAtMs: number; suppressed: number }>()

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger.child({ name: AUDIT })
    this.#clock = clock
  }

  changed(entry: AuditEntry): void {
    const outcome = entry.errors.length === 0 ? 'changed' : 'change failed, at least in part'
    this.#logger.info(fieldsOf(entry), outcome)
  }

  /** Logs a refusal, unless it repeats one of the same `kind`. `kind` must not be client input. */
  refused(entry: AuditEntry, kind: string): void {
    const { principal, remoteAddress, errors } = entry
    const suppressed = this.#suppressed([kind, principal, remoteAddress, ...errors].join(' '))
    if (suppressed !== undefined) this.#logger.warn({ ...fieldsOf(entry), suppressed }, 'refused')
  }

  /**
   * Returns how many repetitions were suppressed since the last line, or undefined if this one is
   * suppressed too.
   */
  #suppressed(refusal: string): number | undefined {
    const nowMs = this.#clock.monotonicMs()
    const before = this.#refusals.get(refusal)
    if (before !== undefined && nowMs - before.toldAtMs < SILENCE_MS) {
      before.suppressed++
      return undefined
    }
    if (this.#refusals.size >= MAX_REMEMBERED) this.#refusals.clear()
    this.#refusals.set(refusal, { toldAtMs: nowMs, suppressed: 0 })
    return before?.suppressed ?? 0
  }
}

function fieldsOf({ api, what, errors, more, ...who }: AuditEntry): object {
  return {
    api: loggable(api),
    ...who,
    ...more,
    ...(what === undefined ? {} : { what: what.slice(0, MAX_SUBJECTS).map(loggable) }),
    ...(what !== undefined && what.length > MAX_SUBJECTS ? { count: what.length } : {}),
    ...(errors.length === 0 ? {} : { errors }),
  }
}
