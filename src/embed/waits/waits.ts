import type { Clock } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { DEFAULT_TIMEOUT_MS, NotYet, type Probe, until } from '../../env/until.ts'
import { QUIET_MS } from '../consumers/verdicts.ts'
import type {
  ClearRecordsOptions,
  FaultWait,
  GroupSnapshot,
  GroupState,
  StoredRecord,
  WaitForConsumerOptions,
  WaitForIdleOptions,
  WaitForRecordsOptions,
  WaitOptions,
} from '../contract/contract.ts'
import { idleProbe, type Unrest, type WaitForNoRecord } from './idle-rule.ts'
import { type TopicProbe, watchTopic } from './topic-watch.ts'

/** What the waits ask a broker again and again, in this process or in another. */
export interface Probes {
  readonly topic: TopicProbe
  group(groupId: string, state: GroupState): Promise<GroupSnapshot | NotYet>
  caughtUp(groupId: string, topic: string | undefined): Promise<true | NotYet>
  consumer(
    topic: string,
    partition: number | undefined,
    options?: WaitForConsumerOptions,
  ): Promise<true | NotYet>
  /** The test itself reads the topic `watched`, so no consumer has to. */
  unrest(options: WaitForIdleOptions, watched?: string): Promise<Unrest>
  /** Removes the records, unless a client still has work to do, or one is outside `allowed`. */
  clear(options: ClearRecordsOptions, allowed?: readonly string[]): Promise<true | NotYet>
}

/** The waits of the test API. They run in the process of the test, as its `where` must. */
export class Waits {
  readonly #clock: Clock
  readonly #probes: Probes
  /** What each running wait has found last. */
  readonly #running = new Map<object, NotYet>()

  constructor(clock: Clock, probes: Probes) {
    this.#clock = clock
    this.#probes = probes
  }

  /** Describes the running waits, for a test whose own time limit came first. */
  get unfinished(): string[] {
    return [...this.#running.values()].map((it) => `A wait has not ended: ${it.complaint()}`)
  }

  forRecords(topic: string, options: WaitForRecordsOptions = {}): Promise<StoredRecord[]> {
    return this.#until(options.timeoutMs, watchTopic(this.#probes.topic, topic, options))
  }

  forGroup(groupId: string, state: GroupState, options: WaitOptions = {}): Promise<GroupSnapshot> {
    return this.#until(options.timeoutMs, () => this.#probes.group(groupId, state))
  }

  async caughtUp(
    groupId: string,
    { timeoutMs, topic }: WaitOptions & { readonly topic?: string } = {},
  ): Promise<void> {
    await this.#until(timeoutMs, () => this.#probes.caughtUp(groupId, topic))
  }

  async forConsumer(topic: string, options: WaitForConsumerOptions = {}): Promise<void> {
    await this.#until(options.timeoutMs, () =>
      this.#probes.consumer(topic, options.partition, options),
    )
  }

  async clearRecords(options: ClearRecordsOptions = {}): Promise<void> {
    const { quietMs = 0, timeoutMs = quietMs + DEFAULT_TIMEOUT_MS } = options
    const probe = () => this.#probes.clear(options)
    const startMs = this.#clock.monotonicMs()
    // The probe looks back over the quiet time, so the first one follows the call by that much.
    if (quietMs > 0) {
      this.#running.set(probe, new NotYet(`it needs ${quietMs} ms of quiet`))
      await pause(this.#clock, quietMs)
    }
    await this.#until(Math.max(timeoutMs, quietMs), probe, startMs)
  }

  async forIdle(options: WaitForIdleOptions = {}): Promise<void> {
    const { quietMs = QUIET_MS, timeoutMs = quietMs + DEFAULT_TIMEOUT_MS } = options
    const unrest = () => this.#probes.unrest(options)
    const times = { lookMs: quietMs, quietMs, timeoutMs }
    await this.#until(Number.POSITIVE_INFINITY, idleProbe(this.#clock, unrest, times))
  }

  readonly forFault: FaultWait['waitForFault'] = async (fault, { count = 1, timeoutMs } = {}) => {
    await this.#until(timeoutMs, () => {
      const { fired } = fault
      return fired >= count || new NotYet(`the fault rule has fired ${fired} of ${count} times`)
    })
  }

  readonly forNoRecord: WaitForNoRecord = (topic, wanted, options, spareMs) => {
    const { timeoutMs: lookMs = 0 } = options
    const { quietMs = Math.min(lookMs || QUIET_MS, QUIET_MS) } = options
    const timeoutMs = Math.max(lookMs, Math.min(spareMs, quietMs + DEFAULT_TIMEOUT_MS))
    const isCut = timeoutMs < quietMs + DEFAULT_TIMEOUT_MS
    const asked = quietMs === QUIET_MS ? options : { ...options, quietMs }
    const unrest = () => this.#probes.unrest(asked, topic)
    const times = { lookMs: Math.max(lookMs, quietMs), quietMs, timeoutMs, isCut }
    const idle = idleProbe(this.#clock, unrest, times)
    const look = watchTopic(this.#probes.topic, topic, wanted)
    return this.#until<StoredRecord[]>(Number.POSITIVE_INFINITY, async () => {
      // The topic is read last, so that it has all that the application wrote before it finished.
      const [outcome] = await Promise.allSettled([idle()])
      const found = await look()
      if (!(found instanceof NotYet)) return found
      if (outcome.status === 'rejected') throw outcome.reason
      return outcome.value === true ? [] : outcome.value
    })
  }

  async #until<Value>(
    timeoutMs: number | undefined,
    probe: Probe<Value>,
    startMs?: number,
  ): Promise<Value> {
    try {
      const noting = async () => {
        const found = await probe()
        if (found instanceof NotYet) this.#running.set(probe, found)
        return found
      }
      return await until<Value>(this.#clock, timeoutMs, noting, startMs)
    } finally {
      this.#running.delete(probe)
    }
  }
}
