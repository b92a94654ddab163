import type { GroupCount } from '../group-count.ts'
import type { CommittedOffset } from '../group-records.ts'

/**
 * The least memory that an offset is counted with. It covers metadata of up to 50 characters, so
 * that such metadata can always change.
 */
const OFFSET_BYTES = 400
const BYTES_WITHOUT_METADATA = 300

interface Account {
  /** The host that is charged, or undefined if the offsets were loaded and nobody has committed. */
  clientHost: string | undefined
  bytes: number
}

/**
 * Tracks the memory that the offsets of one partition use. Those of a group are charged to the
 * first host that commits.
 */
export class OffsetMemory {
  readonly #count: GroupCount
  readonly #accounts = new Map<string, Account>()
  /**
   * The group and host of the latest `roomFor`, so that `add` can charge a new group to that host.
   */
  #allowed: { readonly groupId: string; readonly clientHost: string } | undefined

  constructor(count: GroupCount) {
    this.#count = count
  }

  /** Returns how many bytes a commit may add to the group's offsets. Must precede the commit. */
  roomFor(groupId: string, clientHost: string): number {
    this.#allowed = { groupId, clientHost }
    const account = this.#accounts.get(groupId)
    if (account !== undefined && account.clientHost === undefined) {
      this.#count.keepOffsets(undefined, -account.bytes)
      account.clientHost = clientHost
      this.#count.keepOffsets(clientHost, account.bytes)
    }
    return this.#count.roomForOffsets(account?.clientHost ?? clientHost, account !== undefined)
  }

  add(groupId: string, bytes: number): void {
    if (bytes === 0) return
    let account = this.#accounts.get(groupId)
    if (account === undefined) {
      const clientHost = this.#allowed?.groupId === groupId ? this.#allowed.clientHost : undefined
      account = { clientHost, bytes: 0 }
      this.#accounts.set(groupId, account)
    }
    account.bytes += bytes
    this.#count.keepOffsets(account.clientHost, bytes)
    if (account.bytes === 0) this.#accounts.delete(groupId)
  }

  clear(): void {
    for (const { clientHost, bytes } of this.#accounts.values()) {
      this.#count.keepOffsets(clientHost, -bytes)
    }
    this.#accounts.clear()
  }
}

export function bytesOfOffset(
  committed: Pick<CommittedOffset, 'metadata'> | null | undefined,
): number {
  if (committed === null || committed === undefined) return 0
  return Math.max(OFFSET_BYTES, BYTES_WITHOUT_METADATA + 2 * committed.metadata.length)
}
