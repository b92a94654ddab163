import type { BrokerConfig } from '../../config/broker-config.ts'
import { environmentVariables } from '../../env/node/process/variables.ts'
import { clientFacts } from '../../launch/client-facts.ts'
import { SERVICES, type Service, type ServiceUrls, urlsBy } from '../../launch/table.ts'
import { brokerVariables, connectionString, hostOf, withLogin } from '../../launch/variables.ts'
import type { ServiceAddresses, ServiceOptions } from '../contract/contract.ts'
import { FLAG, type OptionKinds } from './checked-options.ts'
import { KINESIS, PUBSUB } from './gateway-options.ts'

// The published types cannot import `SERVICES`. These two fail to compile if they lack a service.
type Options = Pick<ServiceOptions, Service['option']>
type Urls = Pick<ServiceAddresses, `${Service['option']}Url`>

/** The cast is needed because the type of `fromEntries` loses its keys. */
export const SERVICE_OPTIONS = {
  ...Object.fromEntries(SERVICES.map(({ option }) => [option, FLAG])),
  kinesis: KINESIS,
  pubsub: PUBSUB,
} as OptionKinds<Options>

export function servicesIn(options: Options): readonly Service[] {
  return SERVICES.filter(({ option }) => options[option])
}

export function addressesOf(urls: ServiceUrls, config: BrokerConfig): ServiceAddresses {
  const { pubsub, eventhubs } = urls
  const registry = urls.registry && withLogin(urls.registry, clientFacts(config).registryUser)
  const named: Urls = urlsBy(({ option }) => `${option}Url`, { ...urls, registry })
  return {
    ...named,
    ...(pubsub && { pubsubEmulatorHost: hostOf(pubsub) }),
    ...(eventhubs && {
      eventHubsBootstrapServers: hostOf(eventhubs),
      eventHubsConnectionString: connectionString(eventhubs, clientFacts(config)),
    }),
  }
}

export function envOf(
  bootstrapServers: string,
  urls: ServiceUrls,
  registryUrls: readonly string[],
  config: BrokerConfig,
): Record<string, string> {
  const facts = { ...clientFacts(config), registryUrls }
  return brokerVariables(bootstrapServers, urls, facts, environmentVariables())
}
