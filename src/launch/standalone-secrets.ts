/** The encryption of secrets for a service without a broker. */
import { KafkaClient, type KafkaClientOptions } from '../client/kafka-client.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import { OWN_TOPICS } from '../config/own-topics.ts'
import { readConfigFile } from '../env/node/disk/config-file.ts'
import { environmentVariables } from '../env/node/process/variables.ts'
import { Keyring } from '../security/keyring.ts'
import { KEYS, KEYS_FILE, secretKeysOf } from '../security/secret-keys.ts'
import type { RunningService, ServiceContext } from '../services/service.ts'
import { SecretReview } from '../services/state/secret-review.ts'
import type { Service } from './table.ts'

type Context = Pick<ServiceContext, 'env' | 'config'> & { readonly clients: KafkaClientOptions }

/** The topic with each service's secrets. A service's login need not have rights on any other. */
const TOPICS: Partial<Record<Service['name'], string>> = {
  connect: OWN_TOPICS.connectors.name,
  sql: OWN_TOPICS.queries.name,
}

/** Gives the clients the keys of the settings, or else of the environment. Throws `ConfigError`. */
export function withKeyring<Given extends Context>(context: Given): Given {
  const { env, config, clients } = context
  const ofVariables = [KEYS, KEYS_FILE].flatMap((key) => {
    const name = key.toUpperCase().replaceAll('.', '_')
    const value = environmentVariables()[name]
    return value === undefined ? [] : { key, value, source: `environment variable ${name}` }
  })
  const keys = secretKeysOf(new BrokerConfig(ofVariables, config.settings), readConfigFile)
  // The keyring's errors are logged as warnings, since a command treats `error` as a bug.
  const keyring = new Keyring(keys, env.random, { warn: env.logger.warn, error: env.logger.warn })
  return { ...context, clients: { ...clients, world: { ...clients.world, keyring } } }
}

/** Runs a `SecretReview` of the service's topic for as long as the service runs. */
export function withSecretReview(
  name: Service['name'],
  { env, clients }: Context,
  service: RunningService,
): RunningService {
  const topic = TOPICS[name]
  if (topic === undefined) return service
  const review = new SecretReview(new KafkaClient(clients), env.logger, topic)
  review.start()
  const close = () => {
    review.close()
    return service.close()
  }
  return { ...service, close }
}
