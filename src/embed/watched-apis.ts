import type { ApiName, Requests } from '#protocol'
import { type ApiRow, type ApiTable, withRows } from '../broker/api/api-row.ts'
import {
  type Answer,
  type Call,
  CLOSE_CONNECTION,
  NO_RESPONSE,
} from '../broker/api/request-context.ts'
import { whenAnswered } from '../broker/api/responses.ts'
import type { Clock } from '../env/env.ts'
import type { FaultAction } from './contract.ts'
import { errorAnswer } from './faults/error-responses.ts'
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
    call: Call,
    request: Requests[Name],
  ): Promise<Answer<Name>> => {
    if ('error' in action) {
      const errorCode = errorCodeOf(action.error)
      return errorAnswer(name, request, errorCode, call.apiVersion) ?? CLOSE_CONNECTION
    }
    if ('delayMs' in action) {
      const goesOn = await faults.hold((release) => clock.after(action.delayMs, release))
      return goesOn ? row.handle(call, request) : CLOSE_CONNECTION
    }
    if ('hang' in action) {
      const goesOn = await faults.hold((release) => void faults.cleared.then(release))
      return goesOn ? row.handle(call, request) : CLOSE_CONNECTION
    }
    if (action.drop === 'after') await row.handle(call, request)
    return CLOSE_CONNECTION
  }
  const handle = (call: Call, request: Requests[Name]) => {
    const { apiVersion, clientId, rooms } = call
    const action = faults.decide({ api: name, apiVersion, clientId, request }, rooms.metadata)
    return action === undefined ? row.handle(call, request) : disturbed(action, call, request)
  }
  if (!recorder.isOn) return { ...owning, handle }
  return {
    ...owning,
    handle: (call, request) => {
      const answered = recorder.begin({
        connectionId: call.caller.connectionId,
        clientId: call.clientId,
        api: name,
        apiVersion: call.apiVersion,
        request,
      })
      return whenAnswered(handle(call, request), (answer) => {
        answered(recordedAnswer(answer))
        return answer
      })
    },
  }
}

function recordedAnswer(answer: Answer<ApiName>): unknown {
  if (answer === NO_RESPONSE) return 'none'
  return answer === CLOSE_CONNECTION ? 'closed' : answer
}
