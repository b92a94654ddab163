import { type ApiTable, withHandler } from '../../broker/api/api-row.ts'
import { apis } from '../../broker/api/table.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { ControllableClock } from '../../env/controllable/clock.ts'
import type { Clock, Http } from '../../env/env.ts'
import { machineNow } from '../../env/node/clock.ts'
import { observedHttp } from '../../launch/observed-http.ts'
import { KnownConsumers } from '../consumers/known-consumers.ts'
import { ResetWatch } from '../consumers/reset-watch.ts'
import {
  watchingConsumers,
  withJoinsAfterAdvance,
  withShortIdleFetches,
} from '../consumers/watched-consumers.ts'
import { FaultRules } from '../faults/fault-rules.ts'
import type { ChaosAndCheck } from './chaos-and-check.ts'
import { EarlyExpiry } from './early-expiry.ts'
import { RequestRing } from './flight-recorder.ts'
import { LateOutput } from './late-output.ts'
import { watchedApis } from './watched-apis.ts'

export interface InstrumentOptions {
  readonly seed?: number | undefined
  readonly recordedRequests?: number | undefined
  /** True if requests between nodes bypass faults and the recorder, as in a whole cluster. */
  readonly sparesNodes?: boolean
  /** True in the library, where an idle kafkajs consumer has to disconnect quickly. */
  readonly shortensIdleFetches?: boolean
}

/** What tests control and observe nodes with: clock, faults, recorder, chaos and the check. */
export class Instruments {
  /** The machine's real clock, which tests cannot stop or advance. */
  readonly machineClock: Clock
  readonly clock: ControllableClock
  /** A clock that shows the time of `clock`, but whose timers neither stop nor jump with it. */
  readonly clusterClock: Clock
  readonly faults: FaultRules
  readonly recorder: RequestRing
  readonly consumers: KnownConsumers
  readonly resets: ResetWatch
  readonly lateOutput: LateOutput
  /** The APIs for the nodes to serve. `configure` may replace them. */
  apis: ApiTable
  /** Undefined unless the configuration switches one of them on. */
  chaosAndCheck: ChaosAndCheck | undefined
  /** The HTTP for services in this process, whose clients count for the check. */
  readonly http: Http = observedHttp(() => this.noteOtherClient())
  readonly #options: InstrumentOptions

  constructor(machineClock: Clock, options: InstrumentOptions = {}) {
    const { seed = 1, recordedRequests } = options
    this.#options = options
    this.machineClock = machineClock
    this.clock = new ControllableClock(machineClock, machineNow)
    this.clusterClock = {
      now: () => this.clock.now(),
      monotonicMs: () => machineClock.monotonicMs(),
      after: (delayMs, run) => machineClock.after(delayMs, run),
      endOfTick: (run) => machineClock.endOfTick(run),
      scheduler: machineClock.scheduler,
    }
    this.faults = new FaultRules(Object.keys(apis), seed)
    this.recorder = new RequestRing(machineClock, recordedRequests)
    this.consumers = new KnownConsumers(machineClock)
    this.resets = new ResetWatch(this.consumers)
    this.lateOutput = new LateOutput(this.consumers)
    this.apis = this.#watched()
  }

  /** Switches on chaos and the check, if the configuration says so. Nodes must start afterwards. */
  async configure(config: BrokerConfig): Promise<void> {
    if (!config.get('ottla.chaos') && !config.get('ottla.check')) return
    const { ChaosAndCheck } = await import('./chaos-and-check.ts')
    const { faults, machineClock } = this
    this.chaosAndCheck = new ChaosAndCheck(config, faults, machineClock, this.#options.seed)
    this.apis = this.#watched()
    // The clients of Event Hubs may come through a relay, which nothing observes.
    if (config.get('ottla.eventhubs.port') !== null) this.noteOtherClient()
  }

  /** Must follow a reset or a restore of the data. */
  reset(): void {
    this.chaosAndCheck?.reset()
    this.consumers.reset()
    this.lateOutput.reset()
  }

  /** Tells the check that a client has come, although perhaps not to a Kafka port of these nodes. */
  noteOtherClient(): void {
    if (this.chaosAndCheck !== undefined) this.chaosAndCheck.hasHadOtherClient = true
  }

  #watched(): ApiTable {
    const { faults, recorder, consumers, machineClock: clock } = this
    const { sparesNodes = false, shortensIdleFetches } = this.#options
    const { chaos, check } = this.chaosAndCheck ?? {}
    const handlers = withJoinsAfterAdvance(noticing(new EarlyExpiry(this.clock)), this.clock)
    const checked = check?.inside(handlers) ?? handlers
    const disturbed = watchingConsumers(chaos?.around(checked) ?? checked, consumers, [
      this.resets.watches,
      this.lateOutput.watches,
    ])
    const served = shortensIdleFetches ? withShortIdleFetches(disturbed, consumers) : disturbed
    const watched = watchedApis(served, { faults, recorder, clock, sparesNodes })
    return check?.outside(watched) ?? watched
  }
}

function noticing(expiry: EarlyExpiry): ApiTable {
  return withHandler(apis, 'Produce', (handle) => (context, request) => {
    expiry.check(context.broker, request)
    return handle(context, request)
  })
}
