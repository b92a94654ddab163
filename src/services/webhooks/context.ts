import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Publisher } from '../../client/publisher.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Env } from '../../env/env.ts'
import { Targets } from '../../security/targets.ts'
import { ownerRightsIn, type StoredUser } from '../owners.ts'
import { trustedIn } from '../push/trusted.ts'
import type { ServiceContext } from '../service.ts'
import { Store } from './store.ts'
import type { Subscription } from './subscription.ts'

/** What all parts of the webhooks of a node share. */
export interface WebhookContext {
  /** Its clock decides when a record is tried again. All else follows that of the client. */
  readonly env: Omit<Env, 'disk'>
  readonly config: BrokerConfig
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly store: Store
  readonly topicVersion: ServiceContext['topicVersion']
  readonly targets: Targets
  /** CA certificates, besides the well-known ones. */
  readonly trusted: string | undefined
  /** Why its owner or an editor may not have the subscription delivered at the moment. */
  refusalOf(subscription: Subscription): string | undefined
}

/** Throws `ConfigError`. */
export function webhookContextOf(context: ServiceContext, publisher: Publisher): WebhookContext {
  const { env, config, topicVersion } = context
  const client = context.client('ottla-webhooks')
  const store = new Store(client, env.logger)
  const targets = Targets.of(config)
  const rightsOf = ownerRightsIn(context, ({ address }: StoredUser) => address)
  const refusalOf = (subscription: Subscription) => {
    const rights = rightsOf(subscription)
    return (
      rights.whyNotOnTopic('READ', subscription.topic) ??
      rights.whyNotOnTopic('WRITE', subscription.deadLetterTopic) ??
      rights.whyNotConnect()
    )
  }
  const trusted = trustedIn(config)
  return { env, config, client, publisher, store, topicVersion, targets, trusted, refusalOf }
}
