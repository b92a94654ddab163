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
import type { Reading } from '../view/record-reader.ts'
import { idleIf, type Unrest } from './unrest.ts'
import { type WaitForRest, waitForRest } from './wait-for-rest.ts'

export interface TopicState {
  readonly records: readonly StoredRecord[]
  /** Describes the topic, for the error of a wait. */
  readonly text: () => string
}

/** What the waits ask a broker again and again, in this process or in another. */
export interface Probes {
  topic(topic: string, reading: Reading): Promise<TopicState | NotYet>
  group(groupId: string, state: GroupState): Promise<GroupSnapshot | NotYet>
  caughtUp(groupId: string, topic: string | undefined): Promise<true | NotYet>
  consumer(
    topic: string,
    partition: number | undefined,
    options?: WaitForConsumerOptions,
  ): Promise<true | NotYet>
  unrest(options: WaitForIdleOptions): Promise<Unrest>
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
    const { count = 1, where = () => true, timeoutMs } = options
    const { partition, limit, isolationLevel = 'past open transactions' } = options
    const lacking = (found: number, text: () => string) =>
      new NotYet(() => `${found} of ${count} records arrived in ${topic}; ${text()}`)
    return this.#until<StoredRecord[]>(timeoutMs, async () => {
      const state = await this.#probes.topic(topic, { partition, limit, isolationLevel })
      if (state instanceof NotYet) return lacking(0, state.complaint)
      const found = state.records.filter((...given) =>
        matches(Reflect.apply(where, undefined, given)),
      )
      return found.length >= count ? found : lacking(found.length, state.text)
    })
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
    await this.#afterQuiet(options.quietMs ?? 0, options, () => this.#probes.clear(options))
  }

  async forIdle(options: WaitForIdleOptions = {}): Promise<void> {
    const probe = async () => idleIf(await this.#probes.unrest(options))
    await this.#afterQuiet(options.quietMs ?? QUIET_MS, options, probe)
  }

  readonly forFault: FaultWait['waitForFault'] = async (fault, { count = 1, timeoutMs } = {}) => {
    await this.#until(timeoutMs, () => {
      const { fired } = fault
      return fired >= count || new NotYet(`the fault rule has fired ${fired} of ${count} times`)
    })
  }

  readonly forRest: WaitForRest = (...given) =>
    waitForRest({ clock: this.#clock, unrest: this.#probes.unrest }, ...given)

  /** A probe looks back over the quiet time, so the first one follows the call by that much. */
  async #afterQuiet(quietMs: number, options: WaitOptions, probe: Probe<true>): Promise<void> {
    const { timeoutMs = quietMs + DEFAULT_TIMEOUT_MS } = options
    const startMs = this.#clock.monotonicMs()
    if (quietMs > 0) {
      this.#running.set(probe, new NotYet(`it needs ${quietMs} ms of quiet`))
      await pause(this.#clock, quietMs)
    }
    await this.#until(Math.max(timeoutMs, quietMs), probe, startMs)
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

/** Turns the result of `where` into a boolean. Throws for a promise, which would count as true. */
function matches(result: unknown): boolean {
  if (typeof Object(result).then !== 'function') return Boolean(result)
  throw new TypeError('waitForRecords: where must return true or false, not a Promise')
}
