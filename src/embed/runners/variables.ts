import type { EmbeddedBroker } from 'ottla'
import { SERVICES } from '../../launch/table.ts'

/** Tells the processes and threads of a test run where its broker is, as `ottla run` does. */
export function exportAddresses(broker: EmbeddedBroker): void {
  process.env['KAFKA_BROKERS'] = broker.bootstrapServers
  process.env['BOOTSTRAP_SERVERS'] = broker.bootstrapServers
  if (broker.ca !== undefined) process.env['OTTLA_CA'] = broker.ca
  for (const { option, urlVariable } of SERVICES) {
    const url = broker[`${option}Url`]
    if (url !== undefined) process.env[urlVariable] = url
  }
}
