import { throwIfError } from '../../../client/broker-error.ts'
import { nodeWithId } from '../../../client/cluster-info.ts'
import { ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { MEMORY_KEY } from '../../../config/memory-budgets.ts'
import { mebibytes } from '../../../config/node-memory.ts'
import { done, type Output, table } from './output.ts'
import { reasonOf } from './run-command.ts'

/** Shows the memory bound of each broker that has one. The JSON is null if that is unknown. */
export async function memoryBounds(
  client: KafkaClient,
  brokerIds: readonly number[],
): Promise<Output> {
  try {
    const found = (await Promise.all(brokerIds.map((id) => boundOf(client, id)))).flat()
    const rows = found.map(({ nodeId, bytes, origin }) => [nodeId, mebibytes(bytes), origin])
    const list = table(['node', 'memory', 'origin'], rows, '')
    return { json: found, text: (style) => (rows.length === 0 ? '' : list.text(style)) }
  } catch (error) {
    const reason = reasonOf(error)
    if (reason === undefined) throw error
    return done(`The memory of the nodes is not known: ${reason}`, null)
  }
}

function boundOf(client: KafkaClient, nodeId: number) {
  const resource = {
    resourceType: ResourceType.broker,
    resourceName: String(nodeId),
    configurationKeys: [MEMORY_KEY],
  }
  return client.withRetries(async () => {
    const node = await nodeWithId(client, nodeId)
    const request = { resources: [resource], includeMemoryOrigin: true }
    const { results, memoryOrigin: origin } = await node.request('DescribeConfigs', request)
    for (const result of results) throwIfError(result)
    return origin === null ? [] : [{ nodeId, bytes: Number(results[0]?.configs[0]?.value), origin }]
  })
}
