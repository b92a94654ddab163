import { isDeepStrictEqual } from 'node:util'
import type { JsonObject } from '../../../../base/json/json.ts'
import type { TaskContext } from '../../plugins/task.ts'

const [MAX_SHOWN, MAX_WARNINGS] = [50, 10_000]
const NONE: readonly string[] = []

/** What the status of the task shows. */
export class Progress {
  readonly #context: Pick<TaskContext, 'report' | 'logger'>
  readonly #ofRows = new Set<string>()
  #latest: readonly string[] = []
  readonly #ofTables = { catalog: NONE, gaps: NONE }
  /** The warnings of the history, for each table that has some. */
  readonly #ofHistory = new Map<number, readonly string[]>()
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
    const ofHistory = [...this.#ofHistory.values()].flat()
    const more = ofHistory.splice(MAX_SHOWN).length
    const { catalog, gaps } = this.#ofTables
    const warnings = [...new Set([...catalog, ...gaps, ...ofHistory, ...this.#latest])]
    if (more > 0) warnings.push(`The log has ${more} more warnings of tables.`)
    const earlier = this.#ofRows.size - this.#latest.length
    if (earlier > 0) warnings.push(`The log has ${earlier} earlier warnings.`)
    this.#context.report(warnings.length === 0 ? this.#facts : { ...this.#facts, warnings })
  }

  /** Logs a warning and adds it to the status, where it stays until the task ends. */
  readonly warn = (message: string): void => {
    if (this.#ofRows.has(message) || this.#ofRows.size >= MAX_WARNINGS) return
    this.#ofRows.add(message)
    this.#latest = [...this.#latest, message].slice(-MAX_SHOWN)
    this.#context.logger.warn({}, message)
    this.show({})
  }

  /** These warnings replace those of the last call for the same cause. */
  warnOf(cause: 'catalog' | 'gaps', messages: readonly string[]): void {
    this.#logNew(messages, this.#ofTables[cause])
    this.#ofTables[cause] = messages
    this.show({})
  }

  /** These warnings replace those of the last call for the same table. */
  warnOfHistory(oid: number, messages: readonly string[]): void {
    const shown = this.#ofHistory.get(oid) ?? []
    if (isDeepStrictEqual(messages, shown)) return
    this.#logNew(messages, shown)
    if (messages.length === 0) this.#ofHistory.delete(oid)
    else this.#ofHistory.set(oid, messages)
    this.show({})
  }

  #logNew(messages: readonly string[], shown: readonly string[]): void {
    for (const message of messages) {
      if (!shown.includes(message) && !this.#ofRows.has(message))
        this.#context.logger.warn({}, message)
    }
  }
}
