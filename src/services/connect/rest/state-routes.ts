/** The routes for a connector's state, topics and offsets. */

import { isObject, type Json, parsedJson } from '../../../base/json/json.ts'
import { HttpError } from '../../../http/http-error.ts'
import { shortenText } from '../plugins/values.ts'
import type { OffsetChange } from '../runtime/offsets.ts'
import type { StateData } from '../runtime/states.ts'
import { statusData } from './connector-data.ts'
import { isSet, jsonIn, ok, type Request, type Route, type RouteHandler } from './request.ts'

const MAX_NAMES = 1_000

const status: RouteHandler = async ({ connectors, caller, name }) =>
  ok(statusData(await connectors.describe(caller, name)))

const restart: RouteHandler = async (request) => {
  const { connectors, caller, name } = request
  const onlyFailed = isSet(request, 'onlyFailed')
  const { connector, tasks, ...rest } = statusData(
    await connectors.restart(caller, name, { onlyFailed }),
  )
  if (!onlyFailed && !isSet(request, 'includeTasks')) return { status: 204 }
  const isRestarted = tasks.some(({ state }) => state === 'UNASSIGNED')
  const marked = <Part extends StateData>(part: Part) =>
    isRestarted ? { ...part, state: 'RESTARTING' } : part
  const json = { ...rest, connector: onlyFailed ? connector : marked(connector) }
  return { status: 202, json: { ...json, tasks: tasks.map(marked) } }
}

const restartTask: RouteHandler = async (request) => {
  await taskOf(request)
  await request.connectors.restart(request.caller, request.name)
  return { status: 204 }
}

const action =
  (verb: 'pause' | 'resume' | 'stop' | 'resetTopics', status: number): RouteHandler =>
  async ({ connectors, caller, name }) => {
    await connectors[verb](caller, name)
    return { status }
  }

const adopt: RouteHandler = async ({ connectors, caller, name }) =>
  ok(statusData(await connectors.adopt(caller, name)))

const topics: RouteHandler = async ({ connectors, caller, name }) => {
  // As in Kafka Connect, a connector that does not exist has an empty list of topics.
  const used = await connectors.topics(caller, name).catch((error: unknown) => {
    if (error instanceof HttpError && error.status === 404) return []
    throw error
  })
  return ok({ [name]: { topics: used } })
}

const offsets: RouteHandler = async ({ connectors, caller, name }) =>
  ok({ offsets: await connectors.offsets(caller, name) })

const alterOffsets: RouteHandler = async (request) => {
  await request.connectors.alterOffsets(request.caller, request.name, changesIn(request))
  return ok({ message: 'The offsets for this connector have been altered successfully' })
}

const resetOffsets: RouteHandler = async ({ connectors, caller, name }) => {
  await connectors.resetOffsets(caller, name)
  return ok({ message: 'The offsets for this connector have been reset successfully' })
}

/** The body is empty, or has only `field`. Any other must not be taken for a request about all. */
const aboutNames =
  (verb: 'snapshot' | 'accept', field: string): RouteHandler =>
  async ({ connectors, caller, name, body }) => {
    const json = parsedJson(body.trim() || '{}')
    const { [field]: names = [], ...rest } = isObject(json) ? json : { [field]: null }
    const isList = Array.isArray(names) && names.length <= MAX_NAMES
    if (!isList || Object.keys(rest).length > 0) {
      throw new HttpError(400, `The body is {"${field}": […]}, with at most ${MAX_NAMES} names`)
    }
    await connectors[verb](
      caller,
      name,
      names.map((one) => (typeof one === 'string' ? one : JSON.stringify(one))),
    )
    return { status: 204 }
  }

export const STATE_ROUTES: readonly Route[] = [
  ['GET', '/connectors/:name/status', status],
  ['GET', '/connectors/:name/tasks/:task/status', async (request) => ok(await taskOf(request))],
  ['POST', '/connectors/:name/restart', restart, 'restart a connector'],
  ['POST', '/connectors/:name/tasks/:task/restart', restartTask, 'restart a connector'],
  ['PUT', '/connectors/:name/pause', action('pause', 202), 'pause a connector'],
  ['PUT', '/connectors/:name/resume', action('resume', 202), 'resume a connector'],
  ['PUT', '/connectors/:name/stop', action('stop', 204), 'stop a connector'],
  ['POST', '/connectors/:name/adopt', adopt, 'adopt a connector'],
  ['POST', '/connectors/:name/snapshot', aboutNames('snapshot', 'tables'), 'take a snapshot'],
  ['POST', '/connectors/:name/accept', aboutNames('accept', 'subjects'), 'accept notices'],
  ['GET', '/connectors/:name/topics', topics],
  ['PUT', '/connectors/:name/topics/reset', action('resetTopics', 202), 'reset active topics'],
  ['GET', '/connectors/:name/offsets', offsets],
  ['PATCH', '/connectors/:name/offsets', alterOffsets, 'alter offsets'],
  ['DELETE', '/connectors/:name/offsets', resetOffsets, 'reset offsets'],
]

async function taskOf({ connectors, caller, name, task }: Request) {
  const { tasks } = statusData(await connectors.describe(caller, name))
  const found = tasks.find(({ id }) => String(id) === task)
  if (found === undefined) throw new HttpError(404, `Unknown task: ${name}-${shortenText(task)}`)
  return found
}

function changesIn(request: Request): OffsetChange[] {
  // This parser is called only for its errors, which name the place of a mistake.
  jsonIn(request)
  const json = parsedJson(request.body)
  const listed = isObject(json) ? json['offsets'] : undefined
  if (!Array.isArray(listed) || listed.length === 0) {
    throw new HttpError(
      400,
      'Partitions / offsets need to be provided for an alter offsets request',
    )
  }
  return listed.map((entry: Json) => {
    const { partition, offset } = isObject(entry) ? entry : { partition: null, offset: null }
    if (isObject(partition) && (offset === null || isObject(offset))) return { partition, offset }
    const form = '{"partition": {…}, "offset": {…}}, or has the offset null to remove it'
    throw new HttpError(400, `Each of "offsets" is ${form}`)
  })
}
