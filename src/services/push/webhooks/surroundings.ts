import { errorText } from '../../../base/error-text.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Publisher } from '../../../client/publisher.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { ConfigError } from '../../../config/config-error.ts'
import { fileText } from '../../../config/file-text.ts'
import type { Env } from '../../../env/env.ts'
import { readConfigFile } from '../../../env/node/config-file.ts'
import { readPem, trustedOf } from '../../../security/key-store.ts'
import type { ServiceContext } from '../../service.ts'
import { Store } from './store.ts'
import { Targets } from './targets.ts'

/** What all parts of the webhooks of a node share. */
export interface Surroundings {
  /** Its clock decides when a record is tried again. All else follows that of the client. */
  readonly env: Env
  readonly config: BrokerConfig
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly store: Store
  readonly targets: Targets
  /** CA certificates, besides the well-known ones. */
  readonly trusted: string | undefined
}

/** Throws `ConfigError`. */
export function surroundingsOf(context: ServiceContext, publisher: Publisher): Surroundings {
  const { env, config } = context
  const client = context.client('ottla-webhooks')
  const store = new Store(client, env.logger)
  const targets = Targets.of(config)
  return { env, config, client, publisher, store, targets, trusted: trustedIn(config) }
}

function trustedIn(config: BrokerConfig): string | undefined {
  const key = 'ottla.webhooks.ssl.ca.location'
  const path = config.get(key)
  if (path === null) return undefined
  try {
    return trustedOf(readPem(fileText(readConfigFile(path)), null))
  } catch (error) {
    throw new ConfigError(key, path, `cannot be used: ${errorText(error)}`, config.sourceOf(key))
  }
}
