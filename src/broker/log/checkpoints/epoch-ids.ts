import type { Random } from '../../../env/env.ts'
import type { EpochIdFile } from './epoch-id-file.ts'
import type { EpochStart, LeaderEpochs } from './leader-epochs.ts'

/** A leader epoch, with the random id that its leader drew; see `docs/internals/histories.md`. */
export interface EpochId {
  readonly epoch: number
  /** Missing or 0 if it is unknown. */
  readonly id?: number | undefined
}

export type IdentifiedEpoch = EpochStart & EpochId

export type EndedEpoch = EpochId & { readonly endOffset: number }

/** What `sharedEndOf` returns if the epochs that would show it are forgotten. */
export const SHARED_END_UNKNOWN = -1
/** A leader says this instead if the follower may have another history. */
export const SHARED_END_IN_DOUBT = -2

const ID_BYTES = 6
/** Limits on the epochs that a log remembers after their records are deleted. */
const MAX_DELETED_EPOCHS = 8
const MAX_DELETED_EPOCHS_OUT_OF_SYNC = 100

export function newEpochId(random: Random): number {
  return random.bytes(ID_BYTES).readUIntBE(0, ID_BYTES) || 1
}

/** Reports whether two ids of one epoch show that it was led twice. */
export function idsDiffer(one: number | undefined, other: number | undefined): boolean {
  return Boolean(one && other) && one !== other
}

export function isSameEpoch(one: EpochId | undefined, other: EpochId | undefined): boolean {
  return one !== undefined && one.epoch === other?.epoch && !idsDiffer(one.id, other.id)
}

/** Returns the epoch of the record before `offset`, if the list goes back that far. */
export function epochBefore(
  epochs: readonly IdentifiedEpoch[],
  offset: number,
): IdentifiedEpoch | undefined {
  return epochs.findLast(({ startOffset }) => startOffset < offset)
}

/**
 * Returns the offset up to which another log has this one's history. `theirs` are its last epochs, and
 * `own` are consecutive.
 */
export function sharedEndOf(
  own: readonly EndedEpoch[],
  theirs: readonly IdentifiedEpoch[],
  theirEndOffset: number,
): number {
  let endOffset = theirEndOffset
  for (const epoch of theirs.toReversed()) {
    const same = own.find((each) => isSameEpoch(each, epoch))
    if (same !== undefined) return Math.min(endOffset, same.endOffset)
    if (epoch.epoch < (own[0]?.epoch ?? Number.POSITIVE_INFINITY)) return SHARED_END_UNKNOWN
    endOffset = epoch.startOffset
  }
  return 0
}

/**
 * Returns the offset below which a log with these epochs has the very records that `deletion` has
 * removed elsewhere, or 0. Two logs with the same epoch and id are equal up to the end of that epoch.
 */
export function deletedEndIn(own: readonly EndedEpoch[], deletion: EndedEpoch | undefined): number {
  if (!deletion?.id) return 0
  const same = own.find(({ epoch, id }) => epoch === deletion.epoch && id === deletion.id)
  return Math.min(same?.endOffset ?? 0, deletion.endOffset)
}

/** The ids of one partition's leader epochs. A log without a `file` keeps none. */
export class EpochIds {
  /**
   * The last epochs whose records are deleted, oldest first. They show whether a replica that ends
   * below the log start has the same history.
   */
  deleted: readonly EndedEpoch[] = []
  /** The last deletion that a leader has decided: its end, and the epoch of its last record. */
  deletion: EndedEpoch | undefined
  readonly #epochs: LeaderEpochs
  readonly #file: EpochIdFile | undefined
  #key = ''

  constructor(epochs: LeaderEpochs, file: EpochIdFile | undefined) {
    this.#epochs = epochs
    this.#file = file
  }

  /** Called once the log has a topic id, with the partition's key in the file. */
  open(key: string): void {
    this.#key = key
  }

  /** Returns the id of an epoch, or 0 if it is unknown. */
  of(epoch: number): number {
    return this.#file?.get(this.#key)?.get(epoch) ?? 0
  }

  /** Returns the id of the record before `offset`, whose epoch is -1 if it is deleted; or else 0. */
  before(offset: number, epoch: number): number {
    if (epoch >= 0) return this.of(epoch)
    return this.deleted.find(({ endOffset }) => endOffset === offset)?.id ?? 0
  }

  /** Returns the epochs of the log from `firstEpoch` on, with the ids that are known. */
  from(firstEpoch: number): IdentifiedEpoch[] {
    const { entries } = this.#epochs
    const later = entries.slice(entries.findLastIndex(({ epoch }) => epoch < firstEpoch) + 1)
    return later.map((start) => {
      const id = this.of(start.epoch)
      return id === 0 ? start : { ...start, id }
    })
  }

  /**
   * Takes the ids of the epochs that are about to be appended, and those that were unknown. Of the
   * other ids, only those stay whose epochs have records below `endOffset`.
   */
  adopt(given: readonly EpochId[], endOffset: number): void {
    const own = this.from(0).filter(({ startOffset }) => startOffset < endOffset)
    const ids = new Map<number, number>()
    for (const { epoch, id } of [...given, ...own]) if (id) ids.set(epoch, id)
    this.#file?.set(this.#key, ids)
  }

  /** Returns all epochs that are remembered, with their ends. */
  ended(logEndOffset: number): EndedEpoch[] {
    const epochs = this.from(0)
    const ended = epochs.map(({ epoch, id }, at) => {
      return { epoch, id, endOffset: epochs[at + 1]?.startOffset ?? logEndOffset }
    })
    const { epoch: first = Number.POSITIVE_INFINITY, startOffset = logEndOffset } = epochs[0] ?? {}
    // A start may find the log shorter than its summary says. A missing epoch would then mislead.
    const isConsecutive = (this.deleted.at(-1)?.endOffset ?? 0) >= startOffset
    return isConsecutive ? [...this.deleted.filter(({ epoch }) => epoch < first), ...ended] : ended
  }

  takeOver({ deleted, deletion }: Partial<Pick<EpochIds, 'deleted' | 'deletion'>>): void {
    this.deleted = deleted ?? []
    this.deletion = deletion
  }

  /** Must be called before the log start moves to `offset`. `isBinding` is that of `Deletions`. */
  noteDeletion(
    offset: number,
    logEndOffset: number,
    areAllInSync: boolean,
    isBinding = false,
  ): void {
    // A broker that is alone has no ids, and no other replica.
    if (!this.#file?.get(this.#key)?.size) return
    const count = areAllInSync ? MAX_DELETED_EPOCHS : MAX_DELETED_EPOCHS_OUT_OF_SYNC
    const all = this.ended(logEndOffset)
    // The epoch that contains the new start is listed too, since a truncation may end it there.
    const last = all.findIndex(({ endOffset }) => endOffset >= offset)
    this.deleted = all
      .slice(Math.max(0, last + 1 - count), last + 1)
      .map((each) => ({ ...each, endOffset: Math.min(each.endOffset, offset) }))
    if (isBinding && this.deleted.at(-1)?.id) this.deletion = this.deleted.at(-1)
  }

  /** Makes the ids durable. Returns undefined if they are. Rejects with `DiskError`. */
  store(): Promise<void> | undefined {
    return this.#file?.store(this.#key)
  }
}
