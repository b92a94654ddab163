import { ErrorCode, KafkaError } from '#protocol'
import type { GroupCount } from './group-count.ts'
import type { KeptMemory } from './kept-memory.ts'
import { MAX_NEW_GROUP_ID_LENGTH } from './limits.ts'

/**
 * The groups of one partition, included in the broker's total. Must be
 * cleared when its partition is unloaded, or the groups stay counted.
 */
export class CountedGroups<Group extends { readonly kept: KeptMemory }> extends Map<string, Group> {
  readonly #count: GroupCount
  /** Hosts of the clients that created the groups. Unknown for groups that were loaded. */
  readonly #creators = new Map<string, string>()
  /** The latest group that `requireRoom` allowed, so that `set` can charge it to its creator. */
  #allowed: { readonly groupId: string; readonly clientHost: string } | undefined

  constructor(count: GroupCount) {
    super()
    this.#count = count
  }

  /** Throws if clients on that host may not create this group. Must precede its creation. */
  requireRoom(groupId: string, clientHost: string): void {
    if (groupId.length > MAX_NEW_GROUP_ID_LENGTH) {
      throw new KafkaError(ErrorCode.INVALID_GROUP_ID, 'The group id is too long.')
    }
    this.#count.requireRoom(clientHost)
    this.#allowed = { groupId, clientHost }
  }

  override set(groupId: string, group: Group): this {
    const before = this.get(groupId)
    if (before === undefined) this.#added(groupId)
    else if (before !== group) before.kept.clear()
    return super.set(groupId, group)
  }

  #added(groupId: string): void {
    const clientHost = this.#allowed?.groupId === groupId ? this.#allowed.clientHost : undefined
    if (clientHost !== undefined) this.#creators.set(groupId, clientHost)
    this.#count.count(clientHost, 1)
  }

  override delete(groupId: string): boolean {
    const group = this.get(groupId)
    if (group === undefined) return false
    this.#count.count(this.#creators.get(groupId), -1)
    this.#creators.delete(groupId)
    group.kept.clear()
    return super.delete(groupId)
  }

  override clear(): void {
    for (const groupId of this.keys()) this.delete(groupId)
  }
}
