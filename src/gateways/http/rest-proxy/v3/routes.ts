import { HttpError } from '../../../../http/http-error.ts'
import { jsonResponse } from '../../../../http/responses.ts'
import type { Call, ProxyRoute } from '../call.ts'
import { produceBatch } from './batch.ts'
import { brokerRoutes, clusterData } from './brokers.ts'
import { configRoutes } from './configs.ts'
import { asV3Error } from './errors.ts'
import { groupRoutes } from './groups.ts'
import { partitionRoutes } from './partitions.ts'
import { RecordStreams } from './records.ts'
import { type ClusterCall, type ClusterRoute, list } from './resources.ts'
import { topicRoutes } from './topics.ts'
import { UNSERVED } from './unserved.ts'

const ofCluster: readonly ClusterRoute[] = [
  // These routes come first, or a `-` in their paths would be taken for a name.
  ...UNSERVED.map(unserved),
  ...brokerRoutes,
  ...topicRoutes,
  ...partitionRoutes,
  ...configRoutes,
  ...groupRoutes,
  ['POST', '/topics/:topic/records:batch', produceBatch],
]

export function v3Routes(): readonly ProxyRoute[] {
  const streams = new RecordStreams()
  const records: ClusterRoute = ['POST', '/topics/:topic/records', (call) => streams.answer(call)]
  return [['GET', '/v3/clusters', listClusters], ...[...ofCluster, records].map(belowCluster)]
}

async function listClusters(call: Call) {
  const cluster = await clusterData(await withCluster(call))
  return jsonResponse(200, list(call, 'KafkaCluster', [cluster]))
}

function belowCluster([method, path, handle]: ClusterRoute): ProxyRoute {
  const checked = async (given: Call) => {
    const call = await withCluster(given)
    const { cluster } = call.path
    if (cluster !== call.clusterId) {
      throw new HttpError(404, `there is no cluster ${cluster}; this one is ${call.clusterId}`)
    }
    try {
      return await handle(call)
    } catch (error) {
      throw asV3Error(error)
    }
  }
  return [method, `/v3/clusters/:cluster${path}`, checked]
}

async function withCluster(call: Call): Promise<ClusterCall> {
  return { clusterId: (await call.gateway.client.metadata([])).clusterId ?? '', ...call }
}

function unserved([method, path, instead]: (typeof UNSERVED)[number]): ClusterRoute {
  const refuse = () => {
    throw new HttpError(501, `Ottla does not serve this part of the REST Proxy v3; ${instead}`)
  }
  return [method, path, refuse]
}
