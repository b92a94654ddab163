import type { ApiName, Requests } from '#protocol'
import { type ApiRow, type ApiTable, withRows } from '../broker/api/api-row.ts'
import {
  CLOSE_CONNECTION,
  type HandlerResult,
  NO_RESPONSE,
  type RequestContext,
} from '../broker/api/request-context.ts'
import { onResponse } from '../broker/api/responses.ts'
import type { Clock } from '../env/env.ts'
import type { FaultAction } from './contract.ts'
import { errorResponse } from './faults/error-responses.ts'
import { errorCodeOf, type FaultRules } from './faults/fault-rules.ts'
import type { RequestRing } from './flight-recorder.ts'

export interface Watchers {
  readonly faults: FaultRules
  readonly recorder: RequestRing
  /** The clock of connections, so that delays elapse while the broker's clock is stopped. */
  readonly clock: Clock
}

/** Returns the same APIs with each handler wrapped by the fault rules and the flight recorder. */
export function watchedApis(apis: ApiTable, watchers: Watchers): ApiTable {
  return withRows(apis, (name, row) => watchedRow(name, row, watchers))
}

function watchedRow<Name extends ApiName>(
  name: Name,
  row: ApiRow<Name>,
  { faults, recorder, clock }: Watchers,
): ApiRow<Name> {
  // A delayed request outlives the read buffer, so its frame must not be borrowed from there.
  const { borrowsUpToBytes: _, ...owning } = row
  const disturbed = async (
    action: FaultAction,
    context: RequestContext,
    request: Requests[Name],
  ): Promise<HandlerResult<Name>> => {
    if ('error' in action) {
      const errorCode = errorCodeOf(action.error)
      return errorResponse(name, request, errorCode, context.apiVersion) ?? CLOSE_CONNECTION
    }
    if ('delayMs' in action) {
      const goesOn = await faults.hold((release) => clock.after(action.delayMs, release))
      return goesOn ? row.handle(context, request) : CLOSE_CONNECTION
    }
    if ('hang' in action) {
      const goesOn = await faults.hold((release) => void faults.cleared.then(release))
      return goesOn ? row.handle(context, request) : CLOSE_CONNECTION
    }
    if (action.drop === 'after') await row.handle(context, request)
    return CLOSE_CONNECTION
  }
  const handle = (context: RequestContext, request: Requests[Name]) => {
    const { apiVersion, clientId, broker } = context
    const action = faults.decide({ api: name, apiVersion, clientId, request }, broker.metadata)
    return action === undefined ? row.handle(context, request) : disturbed(action, context, request)
  }
  if (!recorder.isOn) return { ...owning, handle }
  return {
    ...owning,
    handle: (context, request) => {
      const answered = recorder.begin({
        connectionId: context.caller.connectionId,
        clientId: context.clientId,
        api: name,
        apiVersion: context.apiVersion,
        request,
      })
      return onResponse(handle(context, request), (response) => {
        answered(recordedResponse(response))
        return response
      })
    },
  }
}

function recordedResponse(response: HandlerResult<ApiName>): unknown {
  if (response === NO_RESPONSE) return 'none'
  return response === CLOSE_CONNECTION ? 'closed' : response
}
