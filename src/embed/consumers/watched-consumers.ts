import type { ApiName, Requests } from '#protocol'
import { type ApiRow, type ApiTable, withRows } from '../../broker/api/api-row.ts'
import { isKafkajs } from '../../broker/api/kafkajs/is-kafkajs.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { onResponse } from '../../broker/api/responses.ts'
import { isOwnRequest, OWN_CLIENT_ID } from '../../broker/api/services-of-nodes.ts'
import { isSentByNode } from '../../broker/replica/partition-leaders.ts'
import type { ControllableClock } from '../../env/controllable/clock.ts'
import type { OnResponse, Watch, Watches } from '../check/rule.ts'
import { FetchWatch } from './fetch-watch.ts'
import type { KnownConsumers } from './known-consumers.ts'
import { MemberWatch } from './member-watch.ts'
import { PositionWatch } from './position-watch.ts'

const WAIT_OF_KAFKAJS_MS = 5_000
const SHORT_WAIT_MS = 200
/** With a shorter session, the long wait can cost a member its place, which a test should show. */
const SAFE_SESSION_MS = 10_000

/** Returns the same APIs, which keep `known` up to date, and then call the other watches. */
export function watchingConsumers(
  apis: ApiTable,
  known: KnownConsumers,
  others: readonly Watches[],
): ApiTable {
  const ofServices = new FetchWatch(known).watches
  const all: Watches[] = [
    ofServices,
    new MemberWatch(known).watches,
    new PositionWatch(known).watches,
    ...others,
  ]
  return withRows(apis, <Name extends ApiName>(name: Name, row: ApiRow<Name>) => {
    const watchIn = (watches: Watches): Watch<Name> | undefined => watches[name]
    if (!all.some(watchIn)) return row
    const handle: typeof row.handle = (context, request) => {
      const listeners: Parameters<OnResponse<Name>>[0][] = []
      const { clientId } = context
      if (isSentByNode(clientId) || clientId === OWN_CLIENT_ID) return row.handle(context, request)
      for (const watches of isOwnRequest(context) ? [ofServices] : all) {
        watchIn(watches)?.(context, request, (run) => listeners.push(run))
      }
      if (listeners.length === 0) return row.handle(context, request)
      return onResponse(row.handle(context, request), (response) => {
        for (const run of listeners) run(typeof response === 'symbol' ? undefined : response)
        return response
      })
    }
    return { ...row, handle }
  })
}

/**
 * Holds a JoinGroup while the clock advances. Each step of the clock would end the new session, and
 * kafkajs crashes after a few of those.
 */
export function withJoinsAfterAdvance(apis: ApiTable, clock: ControllableClock): ApiTable {
  const { JoinGroup: row } = apis
  if (row === undefined) return apis
  const handle: typeof row.handle = (context, request) => {
    const join = () => row.handle(context, request)
    return isOwnRequest(context) ? join() : (clock.advancing?.then(join, join) ?? join())
  }
  return { ...apis, JoinGroup: { ...row, handle } }
}

/**
 * Ends the idle fetches of kafkajs early, unless somebody has chosen their wait. kafkajs awaits its
 * fetch before it disconnects, and its default wait is all the time that a test has.
 */
export function withShortIdleFetches(apis: ApiTable, known: KnownConsumers): ApiTable {
  const { Fetch: row } = apis
  if (row === undefined) return apis
  const isDefault = (context: RequestContext, { maxWaitMs, minBytes }: Requests['Fetch']) => {
    if (maxWaitMs !== WAIT_OF_KAFKAJS_MS || minBytes > 1 || !isKafkajs(context)) return false
    const { config } = context.broker
    if (config.get('ottla.like') || config.isSet('ottla.fetch.max.wait.ms')) return false
    return (known.clients.get(context.clientId ?? '')?.sessionTimeoutMs ?? 0) >= SAFE_SESSION_MS
  }
  const handle: typeof row.handle = (context, request) =>
    row.handle(
      context,
      isDefault(context, request) ? { ...request, maxWaitMs: SHORT_WAIT_MS } : request,
    )
  return { ...apis, Fetch: { ...row, handle } }
}
