// Routes that pass a request on to a service beside the console.
import type { JsonObject } from '../../base/json/json.ts'
import { isLoopback } from '../../base/loopback.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Changes, List, Offers, Order } from '../offers.ts'
import { promptly } from './outages.ts'
import { type Action, type ConsoleRequest, forLog, numberIn, type View } from './request.ts'
import { isLocal } from './write-access.ts'

type Changing = 'registry' | 'connect' | 'http' | 'sql'
type Verbs = { readonly [Name in Changing]: Parameters<NonNullable<Offers[Name]>['change']>[0] }

export const PAGE_ROWS = 100

/** Returns a view of one page, which `search` and `start` in the query select. */
export function listView<Name extends keyof Offers>(
  service: Name,
  listOf: (offer: NonNullable<Offers[Name]>) => List<unknown>,
): View[1] {
  return ({ client, offers, user, query }) => {
    const search = (query.get('search') ?? '').trim().toLowerCase()
    const start = numberIn(query.get('start') ?? '0')
    const list = listOf(running(offers?.[service], service))
    return promptly(client, list(user, { search, start, count: PAGE_ROWS }))
  }
}

/** Returns an action that passes a change to a service. The name is in the path or the body. */
export function changeAction<Name extends Changing>(service: Name, verb: Verbs[Name]): Action[3] {
  return (request) => {
    const { body, note } = request
    const name = request.name || body.text('name')
    note({ name: forLog(name) })
    const offer = running<Changes<string>>(request.offers?.[service], service)
    requireReach(request, offer, service)
    return offer.change(verb, orderOf({ ...request, name }, body.fields))
  }
}

export function webhookData(request: ConsoleRequest): Promise<unknown> {
  return promptly(request.client, running(request.offers?.http, 'http').webhook(orderOf(request)))
}

/** Returns a connector's config for the dialog that edits it, so only to visitors who may write. */
export function connectorConfig(request: ConsoleRequest): Promise<unknown> {
  if (!request.writes || request.whyReadOnly !== undefined) {
    throw new HttpError(403, 'a config is shown only to visitors who can make changes')
  }
  const offer = running(request.offers?.connect, 'connect')
  requireReach(request, offer, 'connect')
  return offer.config(orderOf(request))
}

function running<Offer>(offer: Offer | undefined, service: string): NonNullable<Offer> {
  if (offer) return offer
  throw new HttpError(
    409,
    `that needs the console of a node that runs with --with console,${service}`,
  )
}

/** Refuses remote changes to a service on loopback, where users may do more, such as use files. */
function requireReach(
  { host, http }: ConsoleRequest,
  offer: { readonly host: string },
  service: string,
): void {
  if (!isLoopback(offer.host) || isLoopback(host) || isLocal(http)) return
  throw new HttpError(403, `the ${service} port is only for this machine, and so are its changes`)
}

function orderOf({ user, http, name }: ConsoleRequest, body: JsonObject = {}): Order {
  const { basis, ...json } = body
  return { user, address: http.remoteAddress, name, json, basis, http }
}
