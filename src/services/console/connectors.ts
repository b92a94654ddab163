import { progressData, statusData } from '../connect/rest/connector-data.ts'
import type { ConnectorData } from '../connect/rest/data.ts'
import { describeConnector } from '../connect/runtime/description.ts'
import { CONNECTORS } from '../connect/runtime/names.ts'
import { mayChange, maySee } from '../jobs/access.ts'
import { descriptionOf } from '../jobs/description.ts'
import { promptly } from './outages.ts'
import type { ConsoleRequest } from './request.ts'

export async function connectorsData(request: ConsoleRequest): Promise<ConnectorData[]> {
  const { client, user } = request
  const store = request.queryStores.of(client, CONNECTORS)
  await promptly(client, store.catchUp())
  const nowMs = client.world.clock.now()
  return store.listed
    .filter((job) => maySee(user, job))
    .map((job) => {
      const described = descriptionOf(job, store.statusOf(job), nowMs)
      const connector = describeConnector(described, mayChange(user, job), user)
      const { type, className, lastError, owner: creator } = connector
      return {
        status: statusData(connector),
        progress: progressData(connector),
        className,
        reads: job.reads,
        deadLetters: type === 'sink' ? (job.writes[0] ?? null) : null,
        lastError,
        creator,
      }
    })
}
