import type { ApiTable } from '../broker/api/api-row.ts'
import { apis } from '../broker/api/table.ts'
import { ControllableClock } from '../env/controllable/clock.ts'
import type { Clock } from '../env/env.ts'
import { FaultRules } from './faults/fault-rules.ts'
import { RequestRing } from './flight-recorder.ts'
import { watchedApis } from './watched-apis.ts'

export interface InstrumentOptions {
  readonly seed?: number | undefined
  readonly recordedRequests?: number | undefined
}

const RECORDED_REQUESTS = 1_000

/** The clock, fault rules and flight recorder with which tests control and observe a broker. */
export class Instruments {
  /** Runs independently of the broker's clock. */
  readonly machineClock: Clock
  readonly clock: ControllableClock
  readonly faults: FaultRules
  readonly recorder: RequestRing
  readonly apis: ApiTable

  constructor(
    machineClock: Clock,
    { seed = 1, recordedRequests = RECORDED_REQUESTS }: InstrumentOptions = {},
  ) {
    this.machineClock = machineClock
    this.clock = new ControllableClock(machineClock)
    this.faults = new FaultRules(Object.keys(apis), seed)
    this.recorder = new RequestRing(machineClock, recordedRequests)
    this.apis = watchedApis(apis, {
      faults: this.faults,
      recorder: this.recorder,
      clock: machineClock,
    })
  }
}
