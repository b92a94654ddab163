// The port on which commands from another terminal reach a process that runs nodes.
import { randomUuid } from '#protocol'
import { nodeHttp } from '../../env/node/http/http.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { HttpError } from '../../http/http-error.ts'
import { type Handler, type HttpApi, openHttpPort } from '../../http/http-port.ts'
import { jsonResponse } from '../../http/responses.ts'
import type { Route } from '../../http/router.ts'
import {
  ActionRefused,
  actOn,
  type ControlledNode,
  NODE_ACTIONS,
} from '../../launch/node-actions.ts'
import type { Control } from './cluster-file.ts'
import type { ClusterStatus } from './cluster-status.ts'

export type ControlRoute = Route<(nodeId: string) => unknown>

/** Returns the requests of `ottla cluster status` and `ottla cluster ACTION ID`. */
export function clusterRoutes(
  nodes: readonly ControlledNode[],
  status: () => ClusterStatus,
): ControlRoute[] {
  return [
    ['GET', '/status', status],
    ...NODE_ACTIONS.map(
      (action): ControlRoute => [
        'POST',
        `/nodes/:id/${action}`,
        (id) => actOn(nodes, action, id).then(() => 'done'),
      ],
    ),
  ]
}

/** Opens a port on loopback, which answers only requests with its token. */
export async function openControl(
  routes: readonly ControlRoute[],
): Promise<{ readonly control: Control; close(): Promise<void> }> {
  const token = randomUuid(new NodeRandom())
  const guarded = ([method, path, run]: ControlRoute): Route<Handler> => [
    method,
    path,
    async ({ query }, { id = '' }) => {
      if (query.get('token') !== token) throw new HttpError(403, 'wrong token')
      try {
        return jsonResponse(200, await run(id))
      } catch (error) {
        throw error instanceof ActionRefused ? new HttpError(409, error.message) : error
      }
    },
  ]
  const api: HttpApi = {
    name: 'the control port',
    routes: routes.map(guarded),
    errorResponse: ({ status, message }) => jsonResponse(status, message),
  }
  const place = { host: '127.0.0.1', port: 0, allowed: { origins: [], hosts: [] } }
  const { port, close } = await openHttpPort({ http: nodeHttp, logger: quietLogger }, api, place)
  return { control: { port, token }, close }
}
