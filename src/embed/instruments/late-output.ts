import { keepNewest } from '../../base/keep-newest.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { topicOf, type Watches } from '../check/rule.ts'
import { clientText, SHOWN_LINES } from '../consumers/consumer-text.ts'
import { type KnownConsumers, MAX_PARTITIONS } from '../consumers/known-consumers.ts'

/**
 * Warns of output that follows `clearRecords` although no test has written since. A test may write
 * with a client of its own, so the first write to a topic decides whether it is input or output.
 */
export class LateOutput {
  /** The latest warnings, for the error of a wait. */
  readonly warnings = new Set<string>()
  readonly #known: KnownConsumers
  readonly #roles = new Map<string, 'input' | 'output' | 'reported'>()
  /** The topics that were cleared while a consumer ran, with no input since. */
  readonly #idle = new Set<string>()
  #clearedAtMs = Number.NEGATIVE_INFINITY

  constructor(known: KnownConsumers) {
    this.#known = known
  }

  readonly watches: Watches = {
    Produce: ({ broker, clientId }, { topicData }) => {
      for (const { name, topicId } of topicData) {
        const topic = topicOf(broker, name, topicId)
        if (topic !== undefined) this.#written(topic.name, clientId)
      }
    },
  }

  noteCleared(topics: ReadonlySet<string>): void {
    this.#clearedAtMs = this.#known.clock.monotonicMs()
    this.warnings.clear()
    if (!this.#readTopics().some((it) => this.#known.workedAtMs.has(it))) return
    for (const topic of topics) keepNewest(this.#idle.add(topic), MAX_PARTITIONS)
  }

  noteInput(topic: string): void {
    this.#idle.clear()
    keepNewest(this.#roles.set(topic, 'input'), MAX_PARTITIONS)
  }

  reset(): void {
    for (const each of [this.#idle, this.warnings]) each.clear()
  }

  #written(topic: string, clientId: string | null): void {
    const role = this.#roles.get(topic) ?? (this.#isOutput(topic) ? 'output' : 'input')
    if (role === 'input') this.#idle.clear()
    const isLate = role === 'output' && this.#idle.has(topic)
    keepNewest(this.#roles.set(topic, isLate ? 'reported' : role), MAX_PARTITIONS)
    if (!isLate) return
    const afterMs = Math.ceil(this.#known.clock.monotonicMs() - this.#clearedAtMs)
    const text = `${clientText(clientId)} has written to ${topic} ${afterMs} ms after clearRecords, although no test has written since. If that is work of the test before, such as a retry, raise quietMs above the longest pause of that work.`
    keepNewest(this.warnings.add(text), SHOWN_LINES)
    warn(text)
  }

  /** Output follows the work of a consumer. After a clearing, input is what a consumer waits for. */
  #isOutput(topic: string): boolean {
    if (this.#idle.has(topic)) return !this.#readTopics().includes(topic)
    return [...this.#known.workedAtMs.values()].some((atMs) => atMs > this.#clearedAtMs)
  }

  #readTopics(): string[] {
    const { members, positions } = this.#known
    return [
      ...members.flatMap(({ caller, topics }) => (caller?.closed ? [] : topics)),
      ...positions.flatMap(({ topic, isOfGroup }) => (isOfGroup ? [] : topic)),
    ]
  }
}
