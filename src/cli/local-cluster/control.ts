import { HttpError } from '../../http/http-error.ts'
import type { Handler, HttpApi } from '../../http/http-port.ts'
import { jsonResponse } from '../../http/responses.ts'
import type { Method, Route } from '../../http/router.ts'
import { CLUSTER_ACTIONS, type ClusterAction } from '../cluster-options.ts'
import { ActionRefused, type ClusterSupervisor } from './supervisor.ts'

/**
 * The file in the data directory of a cluster. While the cluster runs, it tells how to reach the
 * supervisor.
 */
export interface ClusterFile {
  readonly clusterId: string
  /** Absent while the cluster is not running. */
  readonly control?: { readonly port: number; readonly token: string }
}

export const CLUSTER_FILE = 'cluster.json'

/**
 * Handles `POST /nodes/ID/ACTION` and `GET /status`, the requests of `ottla cluster ACTION ID` and
 * `ottla cluster status` in another terminal. The token proves that the client can read the data
 * directory.
 */
export function controlApi(supervisor: ClusterSupervisor, token: string): HttpApi {
  const route = (method: Method, path: string, run: (id: string) => unknown): Route<Handler> => [
    method,
    path,
    async ({ query }, { id = '' }) => {
      if (query.get('token') !== token) throw new HttpError(403, 'wrong token')
      return jsonResponse(200, await run(id))
    },
  ]
  const act = async (action: ClusterAction, id: string) => {
    try {
      await supervisor.act(action, Number(id))
      return 'done'
    } catch (error) {
      throw error instanceof ActionRefused ? new HttpError(409, error.message) : error
    }
  }
  return {
    name: 'the control port',
    routes: [
      route('GET', '/status', () => supervisor.status),
      ...CLUSTER_ACTIONS.map((action) =>
        route('POST', `/nodes/:id/${action}`, (id) => act(action, id)),
      ),
    ],
    errorResponse: ({ status, message }) => jsonResponse(status, message),
  }
}
