import type { Clock, Timer } from '../../env/env.ts'
import { type GuardedProcess, startGuardedProcess } from '../../env/node/process/guarded-process.ts'
import type { CallsToServices } from './broker-link.ts'
import { Calls } from './calls.ts'
import type { BrokerFunctions, ResourceUse } from './contract.ts'

const PING_MS = 250
/** After this long without an answer, the node is not ready. */
const SLOW_MS = 5_000
/** After this long without an answer, the process is killed. */
const HUNG_MS = 15_000

export interface WatchedProcessOptions {
  readonly clock: Clock
  readonly maxMemoryBytes: () => number
  readonly functions: () => BrokerFunctions
  /** Called with each ping. */
  readonly tick: () => void
}

export interface Ending {
  /** Why it ended, in words that complete "the process of the services …". */
  readonly reason: string
  readonly stderr: string
}

/** One process of the services. It is killed when it hangs, or takes too much memory. */
export class WatchedProcess {
  readonly calls: CallsToServices
  readonly ended: Promise<Ending>
  /** The resources that the process reported in its last answer to a ping. */
  use: ResourceUse = { residentBytes: 0, cpuSeconds: 0 }
  readonly #options: WatchedProcessOptions
  readonly #child: GuardedProcess
  /** How long the child has been silent, counted in pings so that our own stalls do not count. */
  #silentMs = 0
  #maxSilentMs = HUNG_MS
  #whyKilled: string | undefined
  #timer: Timer | undefined

  constructor(options: WatchedProcessOptions) {
    const { maxMemoryBytes, functions } = options
    this.#options = options
    this.calls = new Calls((message) => this.#child.tell(message), functions)
    this.#child = startGuardedProcess('services-main.js', maxMemoryBytes(), this.calls.heard)
    this.ended = this.#child.ended.then(({ isOutOfMemory, how, stderr }) => {
      this.#timer?.cancel()
      const reason = this.#whyKilled ?? (isOutOfMemory ? 'ran out of memory' : `ended with ${how}`)
      this.calls.end(new Error(`the process of the services ${reason}\n${stderr}`.trim()))
      return { reason, stderr }
    })
    this.#pingLater()
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  get isSlow(): boolean {
    return this.#silentMs >= SLOW_MS
  }

  /** Lowers the time after which a silent process is killed, since the broker wants to stop. */
  hurry(): void {
    this.#maxSilentMs = SLOW_MS
  }

  /** Asks the process to exit. Unlike a kill, this lets it save its compile cache. */
  end(): void {
    this.hurry()
    this.calls.tell('exit')
  }

  kill(reason: string): void {
    this.#whyKilled ??= reason
    this.#child.kill()
  }

  #pingLater(): void {
    this.#timer = this.#options.clock.after(PING_MS, () => {
      this.#pingLater()
      this.#check()
      this.#options.tick()
      this.calls.call('ping').then(
        (use) => {
          this.use = use
          this.#silentMs = 0
        },
        // A ping fails only when the process has ended, which `ended` reports.
        () => undefined,
      )
    })
  }

  #check(): void {
    const maxMemoryBytes = this.#options.maxMemoryBytes()
    this.#silentMs += PING_MS
    if (this.#silentMs > this.#maxSilentMs) {
      this.kill(`did not answer for ${this.#maxSilentMs / 1_000} s`)
    }
    if ((this.#child.residentBytes() ?? this.use.residentBytes) > maxMemoryBytes) {
      this.kill(`took more memory than ottla.services.memory.bytes=${maxMemoryBytes}`)
    }
  }
}
