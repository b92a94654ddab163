import type { StartSchemaValidator } from '../broker/replica/produce/schema-checks.ts'
import { KafkaClient } from '../client/kafka-client.ts'
import { startWorker } from '../env/node/process/worker-process.ts'
import { BatchValidator } from '../services/schemas/validation/batch-validator.ts'
import { nodeClientOptions } from './node-client.ts'

/** Starts the check of schemas for a broker, with a client of its cluster that may do everything. */
export const startBesideBroker: StartSchemaValidator = async (host) => {
  const options = await nodeClientOptions(host)
  const settings = { ...options.settings, clientId: 'ottla-schema-validation' }
  const client = new KafkaClient({ ...options, settings })
  return new BatchValidator(client, host.config.get('ottla.schema.registry.topic'), startWorker)
}
