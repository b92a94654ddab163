/** The routes that create, read, change and delete connectors. */

import { type ExactJson, isExactObject, member } from '../../../base/json/exact-json.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { Config } from '../plugins/definition.ts'
import { shortenText } from '../plugins/values.ts'
import type { InitialState } from '../runtime/connectors.ts'
import type { ConnectorDescription } from '../runtime/description.ts'
import { configIn, patchIn } from './config-json.ts'
import { infoData, progressData, statusData } from './connector-data.ts'
import type { ExpandedData } from './data.ts'
import { type Answer, jsonIn, ok, type Route, type RouteHandler } from './request.ts'

const INITIAL_STATES: readonly InitialState[] = ['RUNNING', 'PAUSED', 'STOPPED']
const FIELDS = ['name', 'config', 'initial_state']

const list: RouteHandler = async ({ connectors, caller, query }) => {
  const all = await connectors.list(caller)
  const parts = query.getAll('expand')
  if (parts.length === 0) return ok(all.map(({ name }) => name))
  const expanded = (connector: ConnectorDescription): ExpandedData => ({
    ...(parts.includes('info') && { info: infoData(connector) }),
    ...(parts.includes('status') && { status: statusData(connector) }),
    ...(parts.includes('progress') && { progress: progressData(connector) }),
  })
  return ok(Object.fromEntries(all.map((each) => [each.name, expanded(each)])))
}

const create: RouteHandler = async (request) => {
  const json = jsonIn(request)
  if (!isExactObject(json) || member(json, 'config') === undefined) {
    const flat = 'PUT /connectors/NAME/config takes a config alone'
    throw new HttpError(400, `The body must be {"name": "…", "config": {…}}; ${flat}`)
  }
  const other = Object.keys(json).find((field) => !FIELDS.includes(field))
  if (other !== undefined) {
    const known = FIELDS.join(', ')
    throw new HttpError(400, `Unrecognized field "${shortenText(other)}"; there are ${known}`)
  }
  const given = member(json, 'name')
  if (typeof given !== 'string' || given.trim() === '') {
    throw new HttpError(400, 'The body needs a "name", as a string beside "config"')
  }
  const name = given.trim()
  request.note({ name: shortenText(name) })
  const config = addName(name, configIn(member(json, 'config')))
  const state = initialState(member(json, 'initial_state'))
  return created(await request.connectors.create(request.caller, name, config, state))
}

const put: RouteHandler = async (request) => {
  const { connectors, caller, name } = request
  const { isNew, connector } = await connectors.put(
    caller,
    name,
    addName(name, configIn(jsonIn(request))),
  )
  return isNew ? created(connector) : ok(infoData(connector))
}

const patch: RouteHandler = async (request) => {
  const { connectors, caller, name } = request
  return ok(infoData(await connectors.patch(caller, name, addName(name, patchIn(jsonIn(request))))))
}

const remove: RouteHandler = async ({ connectors, caller, name }) => {
  await connectors.delete(caller, name)
  return { status: 204 }
}

const reading =
  (show: (connector: ConnectorDescription & { config: Config }) => unknown): RouteHandler =>
  async ({ connectors, caller, name }) =>
    ok(show(await connectors.own(caller, name)))

const tasks = reading((connector) =>
  infoData(connector).tasks.map((id) => ({ id, config: connector.config })),
)

export const CONFIG_ROUTES: readonly Route[] = [
  ['GET', '/connectors', list],
  ['POST', '/connectors', create, 'create a connector'],
  ['GET', '/connectors/:name', reading(infoData)],
  ['DELETE', '/connectors/:name', remove, 'delete a connector'],
  ['GET', '/connectors/:name/config', reading(({ config }) => config)],
  ['PUT', '/connectors/:name/config', put, 'configure a connector'],
  ['PATCH', '/connectors/:name/config', patch, 'configure a connector'],
  ['GET', '/connectors/:name/tasks', tasks],
]

function created(connector: ConnectorDescription): Answer {
  const location = `/connectors/${encodeURIComponent(connector.name)}`
  return { status: 201, json: infoData(connector), location }
}

export function addName<Given extends Readonly<Record<string, string | null>>>(
  name: string,
  config: Given,
) {
  const inside = config['name']?.trim() ?? name
  if (inside === name) return config
  const [one, other] = [shortenText(inside), shortenText(name)]
  throw new HttpError(
    400,
    `Connector name configuration (${one}) doesn't match connector name in the URL (${other})`,
  )
}

function initialState(json: ExactJson | undefined): InitialState {
  const text = json ?? 'RUNNING'
  const state = INITIAL_STATES.find(
    (each) => typeof text === 'string' && each === text.toUpperCase(),
  )
  if (state !== undefined) return state
  throw new HttpError(400, `initial_state must be one of ${INITIAL_STATES.join(', ')}`)
}
