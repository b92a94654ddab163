import type { ClientWorld } from '../client/dial.ts'
import { KafkaClient } from '../client/kafka-client.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Socket } from '../env/env.ts'
import { startWorker } from '../env/node/worker-process.ts'
import { Registry } from '../services/registry/registry.ts'
import type { Schema, StoredSchema } from '../services/registry/schema.ts'
import { SchemaCache } from '../services/registry/schema-cache.ts'
import { SchemaWorkers } from '../services/registry/schema-workers.ts'
import { settingsOf } from './node-client.ts'

export interface NodesInProcess {
  readonly world: ClientWorld
  readonly config: BrokerConfig
  readonly clientId: string
  /** `Broker.connect` of this node, or of any. Throws `NetworkError`. */
  readonly connect: (nodeId: number | undefined) => Socket
}

/** Registers one schema by the rules of a registry, whether or not one runs. */
export async function registerSchema(
  { world, config, clientId, connect }: NodesInProcess,
  subject: string,
  schema: Schema,
): Promise<StoredSchema> {
  const client = new KafkaClient({
    world,
    settings: { ...(await settingsOf(new Map())), clientId },
    dial: async ({ id }) => ({ socket: connect(id), authenticate: undefined }),
  })
  const { log, stored } = new SchemaCache(
    client,
    config.get('ottla.schema.registry.topic'),
    config.get('ottla.schema.registry.topic.replication.factor') ?? undefined,
  )
  const workers = new SchemaWorkers(world.clock, startWorker)
  const { registration } = new Registry({
    clock: world.clock,
    workers,
    log,
    stored,
    defaultLevel: config.get('ottla.schema.registry.compatibility.level'),
    isModeMutable: false,
  })
  try {
    const how = { client: clientId, normalize: false, force: false }
    return await registration.register(subject, schema, how)
  } finally {
    workers.close()
    client.close()
  }
}
