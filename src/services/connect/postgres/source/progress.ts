import type { JsonObject } from '../../../../base/json/json.ts'
import type { TaskContext } from '../../plugins/task.ts'

const [MAX_SHOWN, MAX_WARNINGS] = [50, 10_000]

/** What the status of the task shows. */
export class Progress {
  readonly #context: Pick<TaskContext, 'report' | 'logger'>
  readonly #ofRows = new Set<string>()
  #latest: readonly string[] = []
  #ofTables: readonly string[] = []
  #facts: JsonObject = {}

  constructor(context: Pick<TaskContext, 'report' | 'logger'>) {
    this.#context = context
  }

  /** Forgets the facts of the phase before. */
  enter(phase: string): void {
    this.#facts = {}
    this.show({ phase })
  }

  show(facts: JsonObject): void {
    this.#facts = { ...this.#facts, ...facts }
    const warnings = [...this.#ofTables, ...this.#latest]
    const earlier = this.#ofRows.size - this.#latest.length
    if (earlier > 0) warnings.push(`The log has ${earlier} earlier warnings.`)
    this.#context.report(warnings.length === 0 ? this.#facts : { ...this.#facts, warnings })
  }

  /** It stays until the task ends. */
  readonly warn = (message: string): void => {
    if (this.#ofRows.has(message) || this.#ofRows.size >= MAX_WARNINGS) return
    this.#ofRows.add(message)
    this.#latest = [...this.#latest, message].slice(-MAX_SHOWN)
    this.#context.logger.warn({}, message)
    this.show({})
  }

  /** These replace those of the last call. */
  warnOfTables(messages: readonly string[]): void {
    for (const message of messages) {
      if (!this.#ofTables.includes(message)) this.#context.logger.warn({}, message)
    }
    this.#ofTables = messages
    this.show({})
  }
}
