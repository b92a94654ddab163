import { type LimitUse, limitUse } from '../../config/limit-use.ts'
import type { Gateway } from './gateway.ts'
import type { Store } from './store.ts'

export const MAX_SNAPSHOTS = 5_000
export const MAX_SCHEMAS = 10_000
/** The limit for all revisions together, which each node has in memory. */
export const MAX_CHARACTERS = 64 * 1024 * 1024

export function schemaCharacters({ revisions }: Store): number {
  return revisions.all().reduce((sum, each) => sum + each.definition.length, 0)
}

export function limitUses({ context: { config, env }, store }: Gateway): LimitUse[] {
  const snapshots = store.snapshots.all().filter(({ expireMs }) => expireMs > env.clock.now())
  return [
    limitUse(config, 'ottla.pubsub.max.topics', store.topics.size),
    limitUse(config, 'ottla.pubsub.max.subscriptions', store.subscriptions.size),
    { key: 'Pub/Sub snapshots', used: snapshots.length, max: MAX_SNAPSHOTS },
    { key: 'Pub/Sub schemas', used: store.schemas.size, max: MAX_SCHEMAS },
    { key: 'Pub/Sub schema characters', used: schemaCharacters(store), max: MAX_CHARACTERS },
  ]
}
