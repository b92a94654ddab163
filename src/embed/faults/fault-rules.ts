import { type ApiName, ErrorCode, type Requests } from '#protocol'
import { didYouMean } from '../../base/nearest.ts'
import { partitionName } from '../../base/partition-key.ts'
import {
  type BrokerContext,
  CLOSE_CONNECTION,
  type HandlerResult,
  type RequestContext,
} from '../../broker/api/request-context.ts'
import type { MetadataView } from '../../broker/metadata/image.ts'
import type { Clock } from '../../env/env.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import type {
  ActiveFault,
  FaultAction,
  FaultRule,
  Faults,
  FiredFault,
} from '../contract/contract.ts'
import { shortLine } from '../contract/failure-text.ts'
import { ACTIVE_FAULT, checkingCalls, FAULTS } from '../options/signatures.ts'
import { errorResponse, getsErrorsUnnamed } from './error-responses.ts'
import { namedGroups } from './named-groups.ts'
import { type NamedPartition, namedPartitions } from './named-partitions.ts'
import { requireEffective } from './rule-apis.ts'
import { requireWellFormed } from './rule-fields.ts'
import { SeededDraws } from './seeded-draws.ts'

const LOG_LENGTH = 10_000

export interface RequestInHand {
  readonly api: ApiName
  readonly apiVersion: number
  readonly clientId: string | null
  readonly request: Requests[ApiName]
}

interface Rule {
  readonly number: number
  readonly rule: FaultRule
  readonly apis: readonly string[] | undefined
  /** Number of requests that matched everything except `nth`. */
  seen: number
  fired: number
}

/** The active rules in order, and a log of the faults that fired. */
export class FaultRules implements Faults {
  readonly #apis: ReadonlySet<string>
  readonly #seed: number
  #draws: SeededDraws
  #rules: Rule[] = []
  #added = 0
  /** The number of resets and restores that wait for the services. */
  #sparing = 0
  #log: FiredFault[] = []
  #hasDroppedUntold = false
  /** The delayed requests, each as a function that is told whether to execute the request. */
  readonly #held = new Map<(goesOn: boolean) => void, BrokerContext>()
  readonly #stopping = new WeakSet<BrokerContext>()
  #cleared = Promise.withResolvers<void>()

  constructor(apis: readonly string[], seed: number) {
    this.#apis = new Set(apis)
    this.#seed = seed
    this.#draws = new SeededDraws(seed)
    checkingCalls(this, FAULTS)
  }

  get log(): readonly FiredFault[] {
    if (this.#hasDroppedUntold) warn(`faults.log has only the last ${LOG_LENGTH} faults`)
    this.#hasDroppedUntold = false
    return this.#log
  }

  /** The number of the rule that was added last. */
  get lastNumber(): number {
    return this.#added - 1
  }

  get hasPartitionRules(): boolean {
    return this.#rules.some(({ rule }) => rule.scope === 'partition')
  }

  /** Returns the rule that has this number. Throws `RangeError` if it is not active. */
  find(number: string): ActiveFault {
    const found = this.#rules.find((rule) => String(rule.number) === number)
    if (found === undefined) throw new RangeError(`there is no fault rule ${shortLine(number)}`)
    return this.#handleOf(found)
  }

  /** Resolves at the next `clear`. */
  get cleared(): Promise<void> {
    return this.#cleared.promise
  }

  /**
   * Delays a request until the `release` that `begin` gets is called. Resolves to false if the node
   * stops first, since it would otherwise wait for the request, and the client for the response.
   */
  async hold(node: BrokerContext, begin: (release: () => void) => void): Promise<boolean> {
    if (this.#stopping.has(node)) return false
    return new Promise((resolve) => {
      const end = (goesOn: boolean) => {
        this.#held.delete(end)
        resolve(goesOn)
      }
      this.#held.set(end, node)
      begin(() => end(true))
    })
  }

  /** Does to a request what an action says. `run` executes it, and `clock` measures delays. */
  async apply<Name extends ApiName, Result>(
    action: FaultAction,
    { api, context, request }: { api: Name; context: RequestContext; request: Requests[Name] },
    clock: Clock,
    run: () => Result | Promise<Result>,
  ): Promise<Result | HandlerResult<Name>> {
    if ('error' in action) {
      const errorCode = errorCodeOf(action.error)
      return errorResponse(api, request, errorCode, context) ?? CLOSE_CONNECTION
    }
    if ('drop' in action) {
      if (action.drop === 'after') await run()
      return CLOSE_CONNECTION
    }
    const goesOn = await this.hold(context.broker, (release) => {
      if ('delayMs' in action) clock.after(action.delayMs, release)
      else void this.cleared.then(release)
    })
    return goesOn ? run() : CLOSE_CONNECTION
  }

  /** Ends the delayed requests of a node that is about to stop. The rules stay in place. */
  release(node: BrokerContext): void {
    this.#stopping.add(node)
    for (const [end, holder] of [...this.#held]) if (holder === node) end(false)
  }

  /** Throws `RangeError` for an unknown field, action, API or error. */
  add(rule: FaultRule): ActiveFault {
    requireWellFormed(rule)
    const apis = typeof rule.api === 'string' ? [rule.api] : rule.api
    for (const api of apis ?? []) {
      if (this.#apis.has(api)) continue
      throw new RangeError(`there is no API ${api}${didYouMean(String(api), this.#apis)}`)
    }
    if ('error' in rule.action) errorCodeOf(rule.action.error)
    requireEffective(rule, apis)
    const added: Rule = { number: this.#added++, rule, apis, seen: 0, fired: 0 }
    this.#rules.push(added)
    return this.#handleOf(added)
  }

  #handleOf(added: Rule): ActiveFault {
    const active = {
      get fired() {
        return added.fired
      },
      remove: () => {
        this.#rules = this.#rules.filter((each) => each !== added)
      },
    }
    return checkingCalls(active, ACTIVE_FAULT)
  }

  clear(): void {
    this.#rules = []
    this.#log = []
    this.#hasDroppedUntold = false
    this.#cleared.resolve()
    this.#cleared = Promise.withResolvers<void>()
  }

  /** Like `clear`, and also restarts the numbering of rules and the seeded random numbers. */
  reset(): void {
    this.clear()
    this.#added = 0
    this.#draws = new SeededDraws(this.#seed)
  }

  /** Until the work ends, no rule applies to Ottla's own services, or counts their requests. */
  async sparingServices(work: () => Promise<unknown>): Promise<void> {
    this.#sparing++
    await work().finally(() => this.#sparing--)
  }

  /** Returns the fault for a whole request, or undefined if no rule applies. */
  decide(inHand: RequestInHand, metadata: MetadataView): FaultAction | undefined {
    let named: readonly NamedPartition[] | undefined
    for (const rule of this.#rulesFor(inHand)) {
      if (rule.rule.scope === 'partition' || !matchesRequest(rule, inHand)) continue
      named ??= namedPartitions(inHand.request, metadata.current)
      if (!matchesPartitions(rule.rule, named)) continue
      if (!this.#fires(rule)) continue
      const partitions = named.map(({ topic, partition }) =>
        partition === -1 ? topic : partitionName(topic, partition),
      )
      this.#record(rule, inHand, partitions)
      return rule.rule.action
    }
    return undefined
  }

  /**
   * Gives a request its `faultOf`. A rule is asked when the handler comes to a partition, so it
   * also meets a fetch that was waiting when the rule was added. It decides once for each request.
   */
  watchPartitions(inHand: RequestInHand, context: RequestContext): void {
    /** For each rule that has decided, the partitions of its log entry, or null if it has passed. */
    const decided = new Map<Rule, string[] | null>()
    const failed = new Map<string, ErrorCode>()
    context.faultOf = (topic, partition, groupId) => {
      if (failed.size === 0 && !this.hasPartitionRules) return ErrorCode.NONE
      const name = partitionName(topic, partition)
      const key = `${name} ${groupId}`
      for (const rule of failed.has(key) ? [] : this.#rulesFor(inHand)) {
        const { scope, action } = rule.rule
        if (scope !== 'partition' || !('error' in action)) continue
        if (!matchesPartitions(rule.rule, [{ topic, partition }])) continue
        if (!matchesRequest(rule, inHand, groupId)) continue
        if (!decided.has(rule)) {
          decided.set(rule, this.#fires(rule) ? this.#record(rule, inHand, []) : null)
        }
        const logged = decided.get(rule)
        if (!logged) continue
        logged.push(name)
        context.failedByFaults = (context.failedByFaults ?? new Set<string>()).add(name)
        failed.set(key, errorCodeOf(action.error))
        break
      }
      return failed.get(key) ?? ErrorCode.NONE
    }
  }

  #rulesFor({ clientId }: RequestInHand): readonly Rule[] {
    return this.#sparing > 0 && clientId?.startsWith('ottla-') ? [] : this.#rules
  }

  #fires(rule: Rule): boolean {
    const { nth, times = Number.POSITIVE_INFINITY, probability = 1 } = rule.rule
    rule.seen++
    if (rule.fired >= times || (nth !== undefined && rule.seen !== nth)) return false
    return probability >= 1 || this.#draws.next() < probability
  }

  /** Counts and logs a fault, and returns `partitions`. */
  #record(rule: Rule, { api, apiVersion, clientId }: RequestInHand, partitions: string[]) {
    rule.fired++
    const action = rule.rule.action
    this.#log.push({ rule: rule.number, action, api, apiVersion, clientId, partitions })
    if (this.#log.length > LOG_LENGTH) {
      this.#log.shift()
      this.#hasDroppedUntold = true
    }
    return partitions
  }
}

/** Throws `RangeError` if Kafka has no error of this name. */
export function errorCodeOf(name: string): ErrorCode {
  const known: Readonly<Record<string, ErrorCode>> = ErrorCode
  const code = Object.hasOwn(known, name) ? known[name] : undefined
  if (code !== undefined) return code
  throw new RangeError(`there is no error ${name}${didYouMean(String(name), Object.keys(known))}`)
}

function matchesRequest(
  { rule, apis }: Rule,
  { api, apiVersion, clientId, request }: RequestInHand,
  groupId?: string,
): boolean {
  if (apis !== undefined && !apis.includes(api)) return false
  if (apis === undefined && 'error' in rule.action && !getsErrorsUnnamed(api)) return false
  if (rule.apiVersion !== undefined && rule.apiVersion !== apiVersion) return false
  if (rule.group !== undefined) {
    const groups = groupId === undefined ? namedGroups(api, request) : [groupId]
    if (!groups.includes(rule.group)) return false
  }
  if (rule.clientId === undefined) return true
  if (clientId === null) return false
  return typeof rule.clientId === 'string'
    ? rule.clientId === clientId
    : clientId.search(rule.clientId) !== -1
}

function matchesPartitions(
  { topic, partition }: FaultRule,
  named: readonly NamedPartition[],
): boolean {
  if (topic === undefined && partition === undefined) return true
  return named.some(
    (each) =>
      (topic === undefined || each.topic === topic) &&
      (partition === undefined || each.partition === partition),
  )
}
