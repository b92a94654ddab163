import type { RequestContext } from '../../broker/api/request-context.ts'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import type { Disturber } from './disturber.ts'
import type { Reading } from './reading.ts'

/** Topics lag by up to two of the first steps, and their partitions by up to two of the second. */
const TOPIC_LAG_MS = 90
const PARTITION_LAG_MS = 30
/** A backlog ends when it has not grown for the first of these times, or after the second. */
const BACKLOG_MS = 1_000
const LONGEST_BACKLOG_MS = 3_000
const BETWEEN_BACKLOGS_MS = 5_000

interface Backlog {
  readonly sinceMs: number
  grownMs: number
  /** The high watermark of each partition that has records. */
  readonly ends: Map<number, number>
}

/**
 * Holds records back, for `partition-lag` and `backlog`. Both belong to a reader and not to its
 * connection, since kafka-go makes a new one after an answer without records.
 */
export class Delays {
  readonly #disturber: Disturber
  readonly #lagOf
  readonly #backlogOf

  constructor(disturber: Disturber) {
    this.#disturber = disturber
    this.#lagOf = disturber.memory('pairs of a consumer and a partition', () => ({
      schedule: disturber.schedule('partition-lag'),
      /** The time from which the withheld records are delivered, or undefined if there are none. */
      untilMs: undefined as number | undefined,
    }))
    this.#backlogOf = disturber.memory('backlogs', () => ({
      held: undefined as Backlog | undefined,
      /** The partitions whose part of the last backlog has not been sent yet. */
      unsent: new Set<number>(),
      endedMs: -Infinity,
    }))
  }

  /** Reports whether the records that a partition has now come late. */
  lags(context: RequestContext, { reader, topic, name, index, member }: Reading): boolean {
    const lag = this.#lagOf(`${name} ${reader}`)
    const nowMs = this.#disturber.clock.monotonicMs()
    if (lag.untilMs === undefined && lag.schedule.isDue()) {
      lag.schedule.hit()
      const lagMs = this.#lagMs(context, topic, index)
      lag.untilMs = nowMs + lagMs
      const [place, text] = [
        { group: member?.groupId, topic },
        `records of ${name} came ${lagMs} ms late`,
      ]
      if (lagMs > 0) this.#disturber.log.record('partition-lag', context, place, text)
    }
    if (lag.untilMs !== undefined && nowMs < lag.untilMs) return true
    lag.untilMs = undefined
    return false
  }

  /**
   * Three consecutive seeds give neighbouring topics and partitions each order. Topics are counted
   * in the order of their creation, which does not depend on their names.
   */
  #lagMs({ broker }: RequestContext, topic: string, index: number): number {
    const topics = [...broker.metadata.current.topicsByName.keys()]
    const rank = topics.filter((name) => !isListedAsInternal(name)).indexOf(topic)
    const steps = (position: number) => (this.#disturber.seed + 2 * Math.max(position, 0)) % 3
    return steps(rank) * TOPIC_LAG_MS + steps(index) * PARTITION_LAG_MS
  }

  /** Reports whether the records of a topic pile up for a reader. */
  isBacklogHeld(
    context: RequestContext,
    { reader, topic, index, member, fetched }: Reading,
  ): boolean {
    if (!this.#disturber.isOn('backlog')) return false
    const state = this.#backlogOf(`${topic} ${reader}`)
    const nowMs = this.#disturber.clock.monotonicMs()
    if (nowMs - state.endedMs < BETWEEN_BACKLOGS_MS || state.unsent.has(index)) return false
    if (state.held === undefined) {
      const text = `records of ${topic} were held back, to come at once`
      this.#disturber.log.record('backlog', context, { group: member?.groupId, topic }, text)
    }
    state.held ??= { sinceMs: nowMs, grownMs: nowMs, ends: new Map() }
    const { held } = state
    if (held.ends.get(index) !== fetched.highWatermark) held.grownMs = nowMs
    held.ends.set(index, fetched.highWatermark)
    if (nowMs - held.grownMs < BACKLOG_MS && nowMs - held.sinceMs < LONGEST_BACKLOG_MS) return true
    Object.assign(state, { held: undefined, unsent: new Set(held.ends.keys()), endedMs: nowMs })
    return false
  }

  /** Reports whether the records that are sent now are a backlog, which must stay whole. */
  sendsBacklog({ reader, topic, index }: Reading): boolean {
    return (
      this.#disturber.isOn('backlog') && this.#backlogOf(`${topic} ${reader}`).unsent.delete(index)
    )
  }
}
