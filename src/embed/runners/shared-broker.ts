import { type ServiceAddresses, type StartBrokerOptions, startBroker } from 'ottla'
import { SERVICES } from '../../launch/table.ts'
import { OPEN_ADMIN_PORT, type OpenAdminPort } from '../admin/open-admin-port.ts'

/** The broker of a whole test run. */
export interface SharedBroker {
  readonly addresses: ServiceAddresses & { bootstrapServers: string; brokers: string[] }
  /** The variables that tell the tests where the broker is, as `ottla run` does. */
  readonly variables: Readonly<Record<string, string>>
  /**
   * Resolves to what `like` and chaos did, in short if the tests are known to have passed. Rejects
   * for findings of the check.
   */
  close(hasPassed: boolean): Promise<string | undefined>
}

const OPTIONAL = [
  'ca',
  'pubsubEmulatorHost',
  'eventHubsBootstrapServers',
  'eventHubsConnectionString',
  ...SERVICES.map(({ option }) => `${option}Url` as const),
] as const

/** Starts a broker with an admin port in this process. */
export async function startSharedBroker(options: StartBrokerOptions): Promise<SharedBroker> {
  const broker = await startBroker(options)
  const { bootstrapServers, brokers, ca, env } = broker
  const adminPort: OpenAdminPort = await Object(broker)[OPEN_ADMIN_PORT]()
  const present = OPTIONAL.flatMap((name) => (broker[name] ? [[name, broker[name]]] : []))
  return {
    addresses: { bootstrapServers, brokers: [...brokers], ...Object.fromEntries(present) },
    variables: {
      ...env,
      OTTLA_ADMIN_URL: adminPort.url,
      ...(ca !== undefined && { OTTLA_CA: ca }),
    },
    async close(hasPassed) {
      await adminPort.close()
      const text = hasPassed ? broker.chaos()?.summary : broker.explain()
      await broker.close()
      return text
    },
  }
}
