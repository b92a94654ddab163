import { startWorker } from '../env/node/worker-process.ts'
import { Registry } from '../services/registry/registry.ts'
import type { Schema, StoredSchema } from '../services/schemas/schema.ts'
import { SharedSchemas } from '../services/schemas/shared-schemas.ts'
import { clientInProcess, type NodesInProcess } from './client-in-process.ts'

/** Registers one schema by the rules of a registry, whether or not one runs. */
export async function registerSchema(
  nodes: NodesInProcess,
  subject: string,
  schema: Schema,
): Promise<StoredSchema> {
  const { world, config, clientId } = nodes
  const client = await clientInProcess(nodes)
  const workers = new SharedSchemas(
    client,
    startWorker,
    config.get('ottla.schema.registry.topic'),
    config.get('ottla.schema.registry.topic.replication.factor'),
  )
  const { log, stored } = workers.cache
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
