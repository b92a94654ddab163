import { isDeepStrictEqual } from 'node:util'
import type { JsonObject } from '../../../../base/json/json.ts'
import { isHarm, type Notice } from '../../../notices/notice.ts'
import type { TaskContext } from '../../plugins/task.ts'
import { adviceOf } from './remedies.ts'

/** The status has at most `MAX_SHOWN` notices of one kind. The log has the others. */
const [MAX_SHOWN, MAX_LASTING] = [50, 10_000]

/** What the status of the task shows. */
export class Progress {
  readonly #context: Pick<TaskContext, 'report' | 'logger'>
  /** The notices that stay until the task ends, by their texts. */
  readonly #lasting = new Map<string, Notice>()
  /** The notices that each task finds again, by their cause or the OID of their table. */
  readonly #rechecked = new Map<string | number, readonly Notice[]>()
  #shown: readonly Notice[] = []
  #facts: JsonObject = {}

  constructor(context: Pick<TaskContext, 'report' | 'logger'>) {
    this.#context = context
  }

  /** Shows a new phase in the status, and removes the figures of the phase before. */
  enter(phase: string): void {
    this.#facts = {}
    this.show({ phase })
  }

  show(facts: JsonObject): void {
    this.#facts = { ...this.#facts, ...facts }
    this.#context.report({ ...this.#facts, notices: this.#shown })
  }

  /** Logs a notice and adds it to the status, where it stays until the task ends. */
  warn(notice: Notice): void {
    if (this.#lasting.has(notice.text)) return
    // Advice has half of the room, so that it cannot keep a harm out.
    if (this.#lasting.size >= (isHarm(notice) ? MAX_LASTING : MAX_LASTING / 2)) return
    this.#lasting.set(notice.text, notice)
    this.log(notice.text)
    this.#showNotices()
  }

  /** These notices replace those of the last call for the same cause or table. */
  warnOf(cause: 'catalog' | 'gaps' | 'standbys' | number, found: readonly Notice[]): void {
    const notices = found.map((notice) => ({ isRechecked: true, ...notice }))
    const old = this.#rechecked.get(cause) ?? []
    if (isDeepStrictEqual(notices, old)) return
    for (const { text } of notices) if (!old.some((one) => one.text === text)) this.log(text)
    if (notices.length === 0) this.#rechecked.delete(cause)
    else this.#rechecked.set(cause, notices)
    this.#showNotices()
  }

  log(text: string): void {
    this.#context.logger.warn({}, text)
  }

  #showNotices(): void {
    const all = [...this.#lasting.values(), ...[...this.#rechecked.values()].flat()]
    const kinds = [...Map.groupBy(all, ({ kind }) => kind).values()]
    const shown = new Set(kinds.flatMap((ofKind) => ofKind.slice(-MAX_SHOWN)))
    const more = all.length - shown.size
    const rest = { isRechecked: true, ...adviceOf('the log', `The log has ${more} more warnings.`) }
    this.#shown = [...all.filter((notice) => shown.has(notice)), ...(more > 0 ? [rest] : [])]
    this.show({})
  }
}
