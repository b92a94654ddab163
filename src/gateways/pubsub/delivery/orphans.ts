import { deleteGroups, listGroups } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { HOUR_MS } from '../../../config/keys/row.ts'
import type { Logger, Timer } from '../../../env/env.ts'
import type { Store } from '../store.ts'
import { groupIdOf, isGroupId } from './terms.ts'

const FIRST_CHECK_MS = 60_000
/** A group gets this long to appear in the store, which is far more than that takes. */
const GRACE_MS = 10 * 60_000

/** Deletes the share groups that a node left when it died in a creation, a seek or a deletion. */
export class Orphans {
  readonly #client: KafkaClient
  readonly #store: Store
  readonly #logger: Logger
  /** Groups that no subscription had at the last check. */
  #unclaimed = new Set<string>()
  #timer: Timer | undefined
  #isClosed = false

  constructor(client: KafkaClient, store: Store, logger: Logger) {
    this.#client = client
    this.#store = store
    this.#logger = logger
    this.#checkIn(FIRST_CHECK_MS)
  }

  /** Deletes the groups that no subscription has, if the last check has found them too. */
  async check(): Promise<void> {
    const listed = await listGroups(this.#client, { types: ['share'] })
    const groupIds = new Set(listed.map(({ groupId }) => groupId).filter(isGroupId))
    if (groupIds.size > 0) await this.#store.catchUp()
    const { subscriptions } = this.#store
    // After a downgrade, the groups may belong to subscriptions that only a newer release reads.
    if (subscriptions.hasUnreadable) groupIds.clear()
    for (const each of subscriptions.all()) if (!each.isDetached) groupIds.delete(groupIdOf(each))
    const orphans = [...groupIds].filter((groupId) => this.#unclaimed.has(groupId))
    this.#unclaimed = groupIds
    for (const [groupId, refusal] of await deleteGroups(this.#client, orphans)) {
      if (refusal === undefined)
        this.#logger.info({ groupId }, 'deleted a group without a subscription')
    }
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #checkIn(delayMs: number): void {
    if (this.#isClosed) return
    this.#timer = this.#client.world.clock.after(delayMs, async () => {
      await this.check().catch((err: unknown) => {
        this.#logger.debug({ err }, 'cannot look for groups without a subscription')
      })
      this.#checkIn(this.#unclaimed.size > 0 ? GRACE_MS : HOUR_MS)
    })
  }
}
