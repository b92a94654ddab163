import type { KafkaClient } from '../client/kafka-client.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { startWorker } from '../env/node/process/worker-process.ts'
import { Registry } from '../services/registry/registry.ts'
import { RegistryError } from '../services/schemas/registry-error.ts'
import type { Schema, StoredSchema } from '../services/schemas/schema.ts'
import { SharedSchemas } from '../services/schemas/shared-schemas.ts'
import { clientInProcess, type NodesInProcess } from './client-in-process.ts'

/** Registers one schema by the rules of a registry, whether or not one runs. */
export async function registerSchema(
  nodes: NodesInProcess,
  subject: string,
  schema: Schema,
): Promise<StoredSchema> {
  const client = await clientInProcess(nodes)
  try {
    return await withRegistration(client, nodes.config, (register) => register(subject, schema))
  } finally {
    client.close()
  }
}

/** Calls `run` with a function that registers schemas as `registerSchema` does. */
export async function withRegistration<Result>(
  client: KafkaClient,
  config: BrokerConfig,
  run: (register: (subject: string, schema: Schema) => Promise<StoredSchema>) => Promise<Result>,
): Promise<Result> {
  const workers = new SharedSchemas(
    client,
    startWorker,
    config.get('ottla.schema.registry.topic'),
    config.get('ottla.schema.registry.topic.replication.factor'),
  )
  const { log, stored } = workers.cache
  const { registration } = new Registry({
    clock: client.world.clock,
    workers,
    log,
    stored,
    defaultLevel: config.get('ottla.schema.registry.compatibility.level'),
    firstId: config.get('ottla.schema.registry.first.id'),
    isModeMutable: false,
  })
  const how = { client: client.settings.clientId, normalize: false, force: false }
  // A known schema is looked up, since a read-only subject would refuse to register it.
  const register = (subject: string, schema: Schema) =>
    registration.lookUp(subject, schema, false, how).catch((error: unknown) => {
      if (!(error instanceof RegistryError)) throw error
      return registration.register(subject, schema, how)
    })
  try {
    return await run(register)
  } finally {
    workers.close()
  }
}
