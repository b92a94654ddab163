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

export interface WebhookContext {
  /** Retries follow `env.clock`, which tests move. All other waits follow the client's clock. */
  readonly env: Omit<Env, 'disk'>
  readonly config: BrokerConfig
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly store: Store
  readonly topicVersion: ServiceContext['topicVersion']
  readonly targets: Targets
  /** The trusted CA certificates, besides the well-known ones. */
  readonly trusted: string | undefined
  /** Returns which right the owner or an editor lacks for the delivery, if any. */
  refusalOf(subscription: Subscription): string | undefined
}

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
