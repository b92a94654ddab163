import { errorText } from '../../base/error-text.ts'
import { isRetriable } from '../../client/kafka-client.ts'
import { pause } from '../../env/pause.ts'
import type { WebhookContext } from './context.ts'
import { declaredSubscriptions } from './declared-subscriptions.ts'
import { type Creation, readCreation, settingsOfNew } from './settings.ts'
import { invalid, SubscriptionError } from './subscription-error.ts'
import { refuseLoops, refuseTarget, type Webhooks } from './webhooks.ts'

const KEY = 'ottla.webhooks.subscriptions'
const RETRY_PAUSE_MS = 1_000

/** Returns the subscriptions in the configuration. Throws `ConfigError`, which has no secret. */
export function declaredIn(context: WebhookContext): readonly Creation[] {
  const read = (json: unknown) => checked(context, readCreation(json))
  return declaredSubscriptions(context.config, KEY, read)
}

function checked(context: WebhookContext, creation: Creation): Creation {
  refuseLoops({ topic: creation.topic, ...settingsOfNew(creation) })
  refuseTarget(context, creation.url)
  return creation
}

/**
 * Creates or changes the subscriptions, as soon as the cluster is able to. Never rejects, and gives
 * up when `isAbandoned`.
 */
export async function declare(
  { env, client }: WebhookContext,
  webhooks: Webhooks,
  creations: readonly Creation[],
  isAbandoned: () => boolean,
): Promise<void> {
  // The start is the present time, since clients may write before the subscriptions exist.
  const from = { timeMs: client.world.clock.now() }
  for (const creation of creations) {
    while (!isAbandoned()) {
      try {
        await createOrChange(webhooks, { from, ...creation })
        break
      } catch (error) {
        if (isAbandoned()) return
        const fields = { subscription: creation.name, reason: errorText(error) }
        if (!(error instanceof Error && isRetriable(error))) {
          env.logger.error(fields, 'a subscription in the configuration is refused')
          break
        }
        env.logger.warn(fields, 'a subscription in the configuration waits for the cluster')
        await pause(client.world.clock, RETRY_PAUSE_MS)
      }
    }
  }
}

async function createOrChange(webhooks: Webhooks, creation: Creation): Promise<void> {
  const { name, topic, from: _from, ...change } = creation
  const subscription =
    (await webhooks.find(name)) ??
    (await webhooks.create(creation, null).catch(async (error: unknown) => {
      // Another node with the same configuration may have created the subscription.
      const found = error instanceof SubscriptionError ? await webhooks.find(name) : undefined
      if (found === undefined) throw error
      return found
    }))
  if (subscription.topic !== topic) throw invalid(`it exists, for the topic ${subscription.topic}`)
  await webhooks.change(subscription, change, null)
}
