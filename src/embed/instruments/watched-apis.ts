import type { ApiName, Requests } from '#protocol'
import {
  type ApiRow,
  type ApiTable,
  type Forwarding,
  withHandler,
  withRows,
} from '../../broker/api/api-row.ts'
import {
  CLOSE_CONNECTION,
  type Handler,
  type HandlerResult,
  NO_RESPONSE,
  type RequestContext,
} from '../../broker/api/request-context.ts'
import { onResponse } from '../../broker/api/responses.ts'
import { OWN_CLIENT_ID } from '../../broker/api/services-of-nodes.ts'
import { isSentByNode } from '../../broker/replica/partition-leaders.ts'
import type { Clock } from '../../env/env.ts'
import type { FaultAction } from '../contract/contract.ts'
import type { FaultRules, RequestInHand } from '../faults/fault-rules.ts'
import { PARTITION_APIS } from '../faults/rule-apis.ts'
import type { RequestRing } from './flight-recorder.ts'

export interface Watchers {
  readonly faults: FaultRules
  readonly recorder: RequestRing
  /** The clock of connections, so that delays elapse while the broker's clock is stopped. */
  readonly clock: Clock
  /** Whether requests between nodes also bypass fault rules and the recorder. */
  readonly sparesNodes: boolean
}

/** Returns the same APIs with each handler wrapped by the fault rules and the flight recorder. */
export function watchedApis(apis: ApiTable, watchers: Watchers): ApiTable {
  const served = withWholeSessions(apis, watchers.faults)
  return withRows(served, (name, row) => new WatchedApi(name, watchers).row(row))
}

/** Makes a fetch look at the idle partitions of its session too, since a rule may fail them. */
function withWholeSessions(apis: ApiTable, faults: FaultRules): ApiTable {
  return withHandler(apis, 'Fetch', (handle) => (context, request) => {
    const { fetchSessions } = context.broker
    const session = faults.hasPartitionRules ? fetchSessions.find(request.sessionId) : undefined
    if (session?.privileged === false) for (const it of session.targets) session.activate(it)
    return handle(context, request)
  })
}

class WatchedApi<Name extends ApiName> {
  readonly #name: Name
  readonly #watchers: Watchers
  /** Requests that were checked against the fault rules before they were forwarded. */
  readonly #decided = new WeakSet<RequestContext>()

  constructor(name: Name, watchers: Watchers) {
    this.#name = name
    this.#watchers = watchers
  }

  row(row: ApiRow<Name>): ApiRow<Name> {
    // A delayed request outlives the read buffer, so its frame must not be borrowed from there.
    const { borrowsUpToBytes: _, forwarding, ...owning } = row
    const handle: Handler<Name> = (context, request) => {
      const run = () => row.handle(context, request)
      if (this.#isSpared(context)) return run()
      if (PARTITION_APIS.has(this.#name)) {
        this.#watchers.faults.watchPartitions(this.#inHand(context, request), context)
      }
      const isDecided = forwarding && (context.isForwarded || this.#decided.has(context))
      const action = isDecided ? undefined : this.#decide(context, request)
      const disturbed = action && (() => this.#disturbed(action, context, request, run))
      return this.#recorded(context, request, disturbed ?? run)
    }
    if (forwarding === undefined) return { ...owning, handle }
    return { ...owning, handle, forwarding: { ...forwarding, around: this.#around } }
  }

  /**
   * Applies the fault rules to a request that is forwarded. One that reaches the controller is
   * recorded there, with its decoded response.
   */
  readonly #around: NonNullable<Forwarding<Name>['around']> = async (context, request, forward) => {
    this.#decided.add(context)
    const action = this.#isSpared(context) ? undefined : this.#decide(context, request)
    if (action === undefined) return forward()
    const isExecuted = !('error' in action || ('drop' in action && action.drop === 'before'))
    const disturbed = () => this.#disturbed(action, context, request, forward)
    return isExecuted ? disturbed() : this.#recorded(context, request, disturbed)
  }

  #isSpared({ clientId }: RequestContext): boolean {
    return clientId === OWN_CLIENT_ID || (this.#watchers.sparesNodes && isSentByNode(clientId))
  }

  #inHand({ apiVersion, clientId }: RequestContext, request: Requests[Name]): RequestInHand {
    return { api: this.#name, apiVersion, clientId, request }
  }

  #decide(context: RequestContext, request: Requests[Name]) {
    return this.#watchers.faults.decide(this.#inHand(context, request), context.broker.metadata)
  }

  #disturbed<Result>(
    action: FaultAction,
    context: RequestContext,
    request: Requests[Name],
    run: () => Result | Promise<Result>,
  ): Promise<Result | HandlerResult<Name>> {
    const { faults, clock } = this.#watchers
    return faults.apply(action, { api: this.#name, context, request }, clock, run)
  }

  #recorded<Result>(
    { caller, clientId, apiVersion }: RequestContext,
    request: Requests[Name],
    run: () => Result | Promise<Result>,
  ): Result | Promise<Result> {
    const { recorder } = this.#watchers
    if (!recorder.isOn) return run()
    const { connectionId } = caller
    const answered = recorder.begin({
      connectionId,
      clientId,
      api: this.#name,
      apiVersion,
      request,
    })
    return onResponse(run(), (response) => {
      answered(recordedResponse(response))
      return response
    })
  }
}

function recordedResponse(response: unknown): unknown {
  if (response === NO_RESPONSE) return 'none'
  return response === CLOSE_CONNECTION ? 'closed' : response
}
