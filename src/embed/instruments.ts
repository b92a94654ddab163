import type { ApiTable } from '../broker/api/api-row.ts'
import { apis } from '../broker/api/table.ts'
import { ControllableClock } from '../env/controllable/clock.ts'
import type { Clock } from '../env/env.ts'
import { EarlyExpiry } from './early-expiry.ts'
import { FaultRules } from './faults/fault-rules.ts'
import { RequestRing } from './flight-recorder.ts'
import { watchedApis } from './watched-apis.ts'

export interface InstrumentOptions {
  readonly seed?: number | undefined
  readonly recordedRequests?: number | undefined
  /** True if requests between nodes bypass faults and the recorder, as in a whole cluster. */
  readonly sparesNodes?: boolean
}

/** The clock, fault rules and flight recorder with which tests control and observe nodes. */
export class Instruments {
  /** The machine's real clock, which tests cannot stop or advance. */
  readonly machineClock: Clock
  readonly clock: ControllableClock
  /** A clock that shows the time of `clock`, but whose timers neither stop nor jump with it. */
  readonly clusterClock: Clock
  readonly faults: FaultRules
  readonly recorder: RequestRing
  readonly apis: ApiTable

  constructor(machineClock: Clock, options: InstrumentOptions = {}) {
    const { seed = 1, recordedRequests, sparesNodes = false } = options
    this.machineClock = machineClock
    this.clock = new ControllableClock(machineClock)
    this.clusterClock = {
      now: () => this.clock.now(),
      monotonicMs: () => machineClock.monotonicMs(),
      after: (delayMs, run) => machineClock.after(delayMs, run),
      endOfTick: (run) => machineClock.endOfTick(run),
    }
    this.faults = new FaultRules(Object.keys(apis), seed)
    this.recorder = new RequestRing(machineClock, recordedRequests)
    this.apis = watchedApis(noticing(new EarlyExpiry(this.clock)), {
      faults: this.faults,
      recorder: this.recorder,
      clock: machineClock,
      sparesNodes,
    })
  }
}

function noticing(expiry: EarlyExpiry): ApiTable {
  const { Produce: row } = apis
  if (row === undefined) return apis
  const handle: typeof row.handle = (context, request) => {
    expiry.check(context.broker, request)
    return row.handle(context, request)
  }
  return { ...apis, Produce: { ...row, handle } }
}
