import { listGroups } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { startWorker } from '../../../env/node/process/worker-process.ts'
import { Registry } from '../../../services/registry/registry.ts'
import { routes } from '../../../services/registry/routes.ts'
import { COMPATIBILITY_LEVELS } from '../../../services/schemas/levels.ts'
import { SharedSchemas } from '../../../services/schemas/shared-schemas.ts'
import { ALL_SUBJECTS } from '../../../services/schemas/subject-rights.ts'
import { DEFAULT_CONTEXT, qualifySubject } from '../../../services/schemas/subjects.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { RegistryConnection } from './registry-call.ts'
import { registrySettings } from './registry-settings.ts'

/** The protocol of the group in which Confluent's registries and Karapace elect their writer. */
const ELECTION_PROTOCOL = 'sr'

/** Runs a registry in this process, without a port. Other Ottla registries may share its topic. */
export async function overBrokers(
  client: KafkaClient,
  isWriting: boolean,
): Promise<RegistryConnection> {
  if (isWriting) await requireNoOtherWriter(client)
  const { topic, replicationFactor, level } = await registrySettings(client)
  const workers = new SharedSchemas(client, startWorker, topic, replicationFactor)
  const { clock, stored, log } = workers.cache
  const registry = new Registry({
    clock,
    workers,
    stored,
    log,
    defaultLevel: COMPATIBILITY_LEVELS.find((it) => it === level) ?? 'BACKWARD',
    isModeMutable: false,
  })
  const clusterId = async () => (await client.metadata([])).clusterId ?? ''
  const info = { topic, clusterId, version: client.settings.softwareVersion }
  return {
    close: () => workers.close(),
    async call({ method, route, path = {}, query, body = {} }) {
      const [, , handle] = routes.find((each) => each[0] === method && each[1] === route)!
      return handle({
        ...{ registry, info, path, body, client: 'ottla', context: DEFAULT_CONTEXT },
        subject: qualifySubject(path['subject'] ?? ''),
        rights: ALL_SUBJECTS,
        query: new URLSearchParams(query),
      })
    },
  }
}

/** Throws if another kind of registry is active, since it could give one id to two schemas. */
async function requireNoOtherWriter(client: KafkaClient): Promise<void> {
  const other = (await listGroups(client)).find(
    ({ protocolType, state }) => protocolType === ELECTION_PROTOCOL && state !== 'Empty',
  )
  if (other === undefined) return
  throw new ToolFailure(
    `a registry that must be the only writer uses this cluster (group ${other.groupId}): give its address with --registry`,
  )
}
