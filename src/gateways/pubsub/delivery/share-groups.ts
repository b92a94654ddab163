import { ErrorCode } from '#protocol'
import { hasCode } from '../../../client/broker-error.ts'
import { deleteGroups } from '../../../client/groups.ts'
import { sendToLeader } from '../../../client/lease-requests.ts'
import { ShareMember } from '../../../client/share-member.ts'
import { moveShareGroup, shareProgress } from '../../../client/share-offsets.ts'
import type { Gateway } from '../gateway.ts'
import type { Routes } from './routes.ts'
import { type Group, groupIdOf, isCurrent } from './terms.ts'

const ID_BYTES = 5

/** Creates and deletes the share groups of subscriptions. They have no members. */
export class ShareGroups {
  readonly #gateway: Gateway
  readonly #routes: Routes
  readonly #repairs = new Map<string, Promise<void>>()

  constructor(gateway: Gateway, routes: Routes) {
    this.#gateway = gateway
    this.#routes = routes
  }

  /** Creates a share group that starts at these offsets, and resolves to its backlog id. */
  async create(name: string, topic: string, offsets: readonly number[]): Promise<string> {
    const { client } = this.#gateway
    const id = client.world.random.bytes(ID_BYTES).toString('hex')
    const groupId = groupIdOf({ name, backlog: { id } })
    const positions = offsets.map((offset, partition) => ({ topic, partition, offset }))
    try {
      await moveShareGroup(client, groupId, positions)
    } catch (error) {
      void Promise.allSettled([deleteGroups(client, [groupId])])
      throw error
    }
    return id
  }

  /** Deletes a group, and ends the long polls of all nodes for it. Never rejects. */
  async delete(group: Group): Promise<void> {
    const { client, context } = this.#gateway
    const groupId = groupIdOf(group)
    try {
      await Promise.allSettled([this.#repairs.get(groupId)])
      const refusal = (await deleteGroups(client, [groupId])).get(groupId)
      const routes = await this.#routes.current(group.topic)
      const topicId = Buffer.from(group.topic.topicId, 'base64url')
      for (const [leader, indexes] of routes?.byLeader ?? []) {
        const partitions = indexes.map((partitionIndex) => ({ partitionIndex }))
        const subscription = { groupId, topicId, partitions, interrupt: { isDeleted: true } }
        if (routes !== undefined) await sendToLeader(client, routes, leader, { subscription })
      }
      if (refusal !== undefined && refusal.code !== ErrorCode.GROUP_ID_NOT_FOUND) throw refusal
    } catch (err) {
      context.env.logger.warn({ err, groupId }, 'the group of a former subscription may be left')
    }
  }

  /**
   * Reads the changes of other nodes, and adds the topic's new partitions to the share group. Call
   * it after a leader has refused a request.
   */
  repair(group: Group): Promise<void> {
    const groupId = groupIdOf(group)
    return this.#repairs.getOrInsertComputed(groupId, () =>
      this.#repair(group, groupId).finally(() => this.#repairs.delete(groupId)),
    )
  }

  async #repair(group: Group, groupId: string): Promise<void> {
    const { client, store } = this.#gateway
    const routes = await this.#routes.current(group.topic)
    const begun = await shareProgress(client, groupId).catch((error: unknown) => {
      if (hasCode(error, ErrorCode.GROUP_ID_NOT_FOUND)) return []
      throw error
    })
    // The store is read after the group, since a deletion changes the store first.
    await store.catchUp()
    if (!isCurrent(store, group) || begun.length >= (routes?.leaders.size ?? 0)) return
    // Joining makes the coordinator initialize the new partitions at their start, exactly once.
    let failure: Error | undefined
    const member = new ShareMember(client, {
      groupId,
      topics: [group.topic.kafkaTopic],
      onAssignment: () => undefined,
      onFailure: (error) => {
        failure = error
      },
    })
    await member.refresh()
    await member.leave()
    if (failure !== undefined) throw failure
  }
}
