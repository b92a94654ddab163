import { ErrorCode } from '#protocol'
import { ResourceType } from '../../../client/configs.ts'
import { listGroups } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { startWorker } from '../../../env/node/worker-process.ts'
import { COMPATIBILITY_LEVELS } from '../../../services/registry/levels.ts'
import { Registry } from '../../../services/registry/registry.ts'
import { routes } from '../../../services/registry/routes.ts'
import { SchemaLog } from '../../../services/registry/schema-log.ts'
import { SchemaWorkers } from '../../../services/registry/schema-workers.ts'
import { SCHEMAS_TOPIC } from '../../../services/registry/schemas-topic.ts'
import { StoredSchemas } from '../../../services/registry/stored-schemas.ts'
import { DEFAULT_CONTEXT, qualified } from '../../../services/registry/subjects.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { RegistryConnection } from './registry-call.ts'

const TOPIC_KEY = 'ottla.schema.registry.topic'
const FACTOR_KEY = 'ottla.schema.registry.topic.replication.factor'
const LEVEL_KEY = 'ottla.schema.registry.compatibility.level'
/** Of the group in which Confluent's registries and Karapace elect the one that writes. */
const ELECTION_PROTOCOL = 'sr'

/** Is a registry itself, without a port, beside any number of Ottla's that use the same topic. */
export async function overBrokers(
  client: KafkaClient,
  isWriting: boolean,
): Promise<RegistryConnection> {
  if (isWriting) await requireNoOtherWriter(client)
  const settings = await registrySettings(client)
  const topic = settings.get(TOPIC_KEY) ?? SCHEMAS_TOPIC
  const replicationFactor = Number(settings.get(FACTOR_KEY)) || undefined
  const stored = new StoredSchemas()
  const { clock } = client.world
  const workers = new SchemaWorkers(clock, startWorker)
  const registry = new Registry({
    clock,
    workers,
    stored,
    log: new SchemaLog({ client, topic, replicationFactor, state: stored }),
    defaultLevel: COMPATIBILITY_LEVELS.find((it) => it === settings.get(LEVEL_KEY)) ?? 'BACKWARD',
    isModeMutable: false,
  })
  const clusterId = async () => (await client.metadata([])).clusterId ?? ''
  const facts = { topic, clusterId, version: client.settings.softwareVersion }
  return {
    close: () => workers.close(),
    async call({ method, route, path = {}, query, body = {} }) {
      const [, , handle] = routes.find((each) => each[0] === method && each[1] === route)!
      return handle({
        ...{ registry, facts, path, body, client: 'ottla', context: DEFAULT_CONTEXT },
        subject: qualified(path['subject'] ?? ''),
        query: new URLSearchParams(query),
      })
    },
  }
}

/** It would give the same id to another schema. */
async function requireNoOtherWriter(client: KafkaClient): Promise<void> {
  const other = (await listGroups(client)).find(
    ({ protocolType, state }) => protocolType === ELECTION_PROTOCOL && state !== 'Empty',
  )
  if (other === undefined) return
  throw new ToolFailure(
    `a registry that must be the only writer uses this cluster (group ${other.groupId}): give its address with --registry`,
  )
}

/** None from Apache Kafka, or for a user who may not see the configuration of brokers. */
async function registrySettings(client: KafkaClient): Promise<ReadonlyMap<string, string | null>> {
  const { results } = await client.withRetries(async () => {
    const { id } = await client.nodeAt((await client.anyBroker()).endpoint)
    const nodeId = id >= 0 ? id : ((await client.nodes())[0]?.id ?? id)
    const configurationKeys = [TOPIC_KEY, FACTOR_KEY, LEVEL_KEY]
    return client.sendToBroker(nodeId, 'DescribeConfigs', {
      resources: [
        { resourceType: ResourceType.broker, resourceName: `${nodeId}`, configurationKeys },
      ],
    })
  })
  const configs = results.flatMap((each) => (each.errorCode === ErrorCode.NONE ? each.configs : []))
  return new Map(configs.map(({ name, value }) => [name, value]))
}
