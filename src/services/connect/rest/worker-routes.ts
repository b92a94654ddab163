/** The routes for a worker's version, health, plugins and loggers. */

import { isExactObject, member } from '../../../base/json/exact-json.ts'
import { version } from '../../../base/version.ts'
import { HttpError } from '../../../http/http-error.ts'
import { refusalFor } from '../../refusals.ts'
import { shortenText } from '../plugins/values.ts'
import { findPlugin, unknownConnector } from '../validation/find-plugin.ts'
import { PLUGINS } from '../validation/table.ts'
import { configIn } from './config-json.ts'
import type { PluginData } from './data.ts'
import { keysData, validationData } from './plugin-data.ts'
import {
  type Answer,
  type ApiContext,
  isSet,
  jsonIn,
  ok,
  type Route,
  type RouteHandler,
} from './request.ts'

/** The version of Kafka Connect whose API this is. Clients enable their commands by it. */
const KAFKA_VERSION = '4.4.0'
const ALL_PLUGINS = [
  ...PLUGINS.connectors,
  ...PLUGINS.converters,
  ...PLUGINS.transforms,
  ...PLUGINS.predicates,
]

const root: RouteHandler = async ({ client }) => {
  const { clusterId } = await client.withRetries(() => client.metadata([]))
  return ok({ version: KAFKA_VERSION, commit: `ottla-${version}`, kafka_cluster_id: clusterId })
}

/** Answers `/health` (KIP-1017). It reveals no details, since it needs no login. */
export async function health({ client, whyNotReady }: ApiContext): Promise<Answer> {
  const answer = (code: number, status: string, message: string) => ({
    status: code,
    json: { status, message },
  })
  if (whyNotReady?.().length) return answer(503, 'starting', 'The node is not ready.')
  try {
    await client.metadata([])
  } catch (error) {
    if (refusalFor(error) === undefined) throw error
    return answer(500, 'unhealthy', 'Worker cannot reach its cluster.')
  }
  return answer(200, 'healthy', 'Worker has completed startup and is ready to handle requests.')
}

const plugins: RouteHandler = (request) => {
  const isAll = request.query.has('connectorsOnly') && !isSet(request, 'connectorsOnly')
  const listed = isAll ? ALL_PLUGINS : PLUGINS.connectors
  return ok(listed.map(({ className, type }): PluginData => ({ class: className, type, version })))
}

const keys: RouteHandler = ({ name }) => {
  const plugin = findPlugin(ALL_PLUGINS, name)
  if (plugin === undefined) throw new HttpError(404, `Unknown plugin ${shortenText(name)}.`)
  return ok(keysData(plugin))
}

const validate: RouteHandler = (request) => {
  const { connectors, caller, name } = request
  const config = { 'connector.class': name, ...configIn(jsonIn(request)) }
  const included = config['connector.class']
  const plugin = findPlugin(PLUGINS.connectors, included)
  const isLastPart = plugin?.className.endsWith(`.${name}`) ?? included.endsWith(name)
  if (!isLastPart && (plugin === undefined || plugin !== findPlugin(PLUGINS.connectors, name))) {
    const [one, other] = [shortenText(included), shortenText(name)]
    throw new HttpError(400, `Included connector type ${one} does not match request type ${other}`)
  }
  if (plugin === undefined) throw new HttpError(400, unknownConnector(PLUGINS.connectors, included))
  return ok(validationData(included, config, connectors.validate(caller, config)))
}

const logger: RouteHandler = ({ connectors, name }) => {
  const all = connectors.loggers()
  if (!Object.hasOwn(all, name)) throw new HttpError(404, `Logger ${shortenText(name)} not found.`)
  return ok(all[name])
}

const setLevel: RouteHandler = (request) => {
  const { connectors, caller, name, query } = request
  const json = jsonIn(request)
  const level = isExactObject(json) ? member(json, 'level') : undefined
  if (typeof level !== 'string') {
    throw new HttpError(400, "Desired 'level' parameter was not specified in request.")
  }
  if (query.get('scope')?.toLowerCase() === 'cluster') {
    throw new HttpError(400, 'scope=cluster is not supported: set the level on each worker')
  }
  return ok(connectors.setLogLevel(caller, name, level))
}

export const WORKER_ROUTES: readonly Route[] = [
  ['GET', '/', root],
  ['GET', '/connector-plugins', plugins],
  ['GET', '/connector-plugins/:name/config', keys],
  ['PUT', '/connector-plugins/:name/config/validate', validate],
  ['GET', '/admin/loggers', ({ connectors }) => ok(connectors.loggers())],
  ['GET', '/admin/loggers/:name', logger],
  ['PUT', '/admin/loggers/:name', setLevel, 'set a log level'],
]
