import { errorText } from '../../../base/error-text.ts'
import { isRetriable } from '../../../client/kafka-client.ts'
import { ConfigError } from '../../../config/config-error.ts'
import { fileText } from '../../../config/file-text.ts'
import { readConfigFile } from '../../../env/node/config-file.ts'
import { pause } from '../../../env/pause.ts'
import { type Creation, readCreation, settingsOfNew } from './settings.ts'
import { parseJson } from './subscription.ts'
import { invalid, SubscriptionError } from './subscription-error.ts'
import type { Surroundings } from './surroundings.ts'
import { refuseLoops, refuseTarget, type Webhooks } from './webhooks.ts'

const KEY = 'ottla.webhooks.subscriptions'
const RETRY_PAUSE_MS = 1_000

/** Returns the subscriptions in the configuration. Throws `ConfigError`, which has no secret. */
export function declaredIn(surroundings: Surroundings): readonly Creation[] {
  const { config } = surroundings
  const value = config.get(KEY)?.trim() ?? ''
  if (value === '') return []
  try {
    const json = parseJson(/^[[{]/.test(value) ? value : textOf(value), 'it')
    const all = (Array.isArray(json) ? json : [json]).map((each, index) => {
      try {
        return checked(surroundings, readCreation(each))
      } catch (error) {
        throw invalid(`in subscription ${index + 1}, ${errorText(error)}`)
      }
    })
    const twice = all.find(({ name }, index) => all.findIndex((each) => each.name === name) < index)
    if (twice !== undefined) throw invalid(`it has ${twice.name} twice`)
    return all
  } catch (error) {
    throw new ConfigError(KEY, '', `cannot be used: ${errorText(error)}`, config.sourceOf(KEY))
  }
}

function textOf(path: string): string {
  try {
    return fileText(readConfigFile(path))
  } catch (error) {
    throw invalid(`it is neither a JSON array nor a file that can be read (${errorText(error)})`)
  }
}

function checked(surroundings: Surroundings, creation: Creation): Creation {
  refuseLoops({ topic: creation.topic, ...settingsOfNew(creation) })
  refuseTarget(surroundings, creation.url)
  return creation
}

/**
 * Creates or changes the subscriptions, as soon as the cluster is able to. Never rejects, and gives
 * up when `isAbandoned`.
 */
export async function declare(
  { env, client }: Surroundings,
  webhooks: Webhooks,
  creations: readonly Creation[],
  isAbandoned: () => boolean,
): Promise<void> {
  // Clients may write before this is done.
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
    (await webhooks.create(creation).catch(async (error: unknown) => {
      // All nodes may have the same configuration.
      const found = error instanceof SubscriptionError ? await webhooks.find(name) : undefined
      if (found === undefined) throw error
      return found
    }))
  if (subscription.topic !== topic) throw invalid(`it exists, for the topic ${subscription.topic}`)
  await webhooks.change(subscription, change)
}
