import type { ApiName, Requests, ResponseDrafts } from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import { hashable } from '../../base/name-map.ts'
import type { Handler, HandlerResult, RequestContext } from '../../broker/api/request-context.ts'
import type { ChaosKind } from '../../config/chaos-kinds.ts'
import type { Clock } from '../../env/env.ts'
import type { FaultAction } from '../contract/contract.ts'
import type { FaultRules } from '../faults/fault-rules.ts'
import type { Aim } from './aim.ts'
import { ChaosLog, MAX_NAMES } from './chaos-log.ts'

export interface ChaosOptions {
  readonly seed: number
  readonly kinds: readonly ChaosKind[]
  readonly aim: Aim
  readonly faults: FaultRules
  /** The machine's clock. */
  readonly clock: Clock
}

/** A request of a client, with the handler that would answer it without chaos. */
export interface Call<Name extends ApiName> {
  readonly api: Name
  readonly context: RequestContext
  readonly request: Requests[Name]
  readonly handle: Handler<Name>
}

export type Outcome<Name extends ApiName> = ReturnType<Handler<Name>>

/** A schedule hits ever more rarely, down to about once in this many occasions. */
const LONGEST_GAP = 4096

/**
 * The occasion at which each kind first hits, by the seed's remainder modulo 3. Three consecutive
 * seeds so cover the first few requests, and the kinds seldom hide each other's effects.
 */
const FIRST_HITS = {
  rebalance: [3, 1, 2],
  'lost-produce-response': [3, 1, 2],
  'lost-commit-response': [1, 4, 8],
  'leader-move': [1, 5, 9],
  'coordinator-move': [3, 7, 1],
  'partition-lag': [1, 1, 1],
} as const

/**
 * The kind that each remainder leaves out, unless it is the only one. Small fetches hide a handler
 * that is too slow for a full batch, and a late topic may end a test before any other event.
 */
const LEFT_OUT: readonly (ChaosKind | undefined)[] = ['small-fetch', undefined, 'late-topic']

/** Counts the occasions for one kind of event on one subject, such as the commits of a group. */
export class Schedule {
  #left: number
  #hits = 0
  readonly #draw: (hits: number) => number

  constructor(first: number, draw: (hits: number) => number) {
    this.#left = first
    this.#draw = draw
  }

  /** Counts an occasion, and reports whether an event is due. It stays due until `hit`. */
  isDue(): boolean {
    return --this.#left <= 0
  }

  hit(): void {
    const gap = Math.min(12 * 6 ** this.#hits++, LONGEST_GAP)
    this.#left = gap + (this.#draw(this.#hits) % gap)
  }
}

/** What all kinds of events share until the next reset: decisions, the means to act, and the log. */
export class Disturber {
  readonly clock: Clock
  /** False if brokers of the cluster may run in other processes. */
  readonly hasAllNodes: boolean
  readonly aim: Aim
  readonly log: ChaosLog
  readonly #options: ChaosOptions

  constructor(options: ChaosOptions, hasAllNodes: boolean) {
    this.hasAllNodes = hasAllNodes
    this.#options = options
    this.clock = options.clock
    this.aim = options.aim
    this.log = new ChaosLog(options.clock)
  }

  get seed(): number {
    return Math.abs(Math.trunc(this.#options.seed))
  }

  isOn(kind: ChaosKind): boolean {
    const { kinds } = this.#options
    return kinds.includes(kind) && (kinds.length === 1 || LEFT_OUT[this.seed % 3] !== kind)
  }

  /** True if a kind is on for which members rejoin without an error. */
  get feignsRebalances(): boolean {
    return this.isOn('redelivery') || this.isOn('member-join')
  }

  /**
   * Returns a whole number that depends only on the seed, the kind and the count. Names are left
   * out, since tests often make up new ones in each run.
   */
  draw(kind: ChaosKind, count: number): number {
    let hash = this.seed
    for (const character of `${kind} ${count}`) {
      hash = Math.imul(hash ^ character.charCodeAt(0), 0x9e3779b1)
      hash ^= hash >>> 15
    }
    return hash >>> 0
  }

  schedule(kind: keyof typeof FIRST_HITS, laterBy = 0): Schedule {
    const first = this.isOn(kind) ? FIRST_HITS[kind][this.seed % 3]! + laterBy : Infinity
    return new Schedule(first, (hits) => this.draw(kind, hits))
  }

  /** Returns a function that finds or makes the state of a name, and forgets the oldest names. */
  memory<State>(what: string, make: () => State): (name: string | null) => State {
    const states = new Map<string, State>()
    return (name) => {
      const key = hashable(name ?? '')
      const known = states.get(key)
      if (known !== undefined) return known
      if (states.size === MAX_NAMES) this.log.note(`Chaos remembers the last ${MAX_NAMES} ${what}.`)
      const state = make()
      keepNewest(states.set(key, state), MAX_NAMES)
      return state
    }
  }

  /** Does to a request what a fault rule with this action would. */
  apply<Name extends ApiName>(action: FaultAction, call: Call<Name>): Promise<HandlerResult<Name>> {
    return this.#options.faults.apply(action, call, this.clock, () => run(call))
  }

  /** Waits by the machine's clock, or until the node stops. Resolves to whether it still runs. */
  pause({ broker }: RequestContext, delayMs: number): Promise<boolean> {
    return this.#options.faults.hold(broker, (release) => this.clock.after(delayMs, release))
  }
}

export function run<Name extends ApiName>({ handle, context, request }: Call<Name>): Outcome<Name> {
  return handle(context, request)
}

/** Runs a request, and answers with what `change` makes of its response, if it has one. */
export async function runThen<Name extends ApiName>(
  call: Call<Name>,
  change: (response: ResponseDrafts[Name]) => Outcome<Name>,
): Promise<HandlerResult<Name>> {
  const result = await run(call)
  return typeof result === 'symbol' ? result : change(result)
}

/** Returns the name of a topic that a request or a response gives by name or by id. */
export function topicNameOf(
  { broker }: RequestContext,
  name: string | null | undefined,
  topicId: string | undefined,
): string {
  return name || (broker.metadata.current.topicsById.get(topicId ?? '')?.name ?? '')
}
