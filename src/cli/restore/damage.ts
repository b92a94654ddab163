import { UnreadableObject } from '../../broker/tiered/owner.ts'
import { RestoreError } from './restore-error.ts'

export interface Damaged {
  /** What is wrong, including the key of the object. */
  readonly reason: string
  /** What the restored cluster lacks without the object. */
  readonly consequence: string
}

/**
 * Resolves to the value, or to the error for a damaged object. An object from a later release
 * throws `RestoreError` instead, so that it is never skipped.
 */
export async function unlessDamaged<Value>(
  read: () => Promise<Value>,
): Promise<Value | UnreadableObject> {
  try {
    return await read()
  } catch (error) {
    if (!(error instanceof UnreadableObject)) throw error
    if (error.isLater) throw new RestoreError(error.message)
    return error
  }
}

/** Collects the objects that cannot be used, so that all are known before anything changes. */
export class Damage {
  readonly found: Damaged[] = []

  add(reason: string, consequence: string): void {
    this.found.push({ reason, consequence })
  }

  /** Runs `read`. If its object is damaged, records that and resolves to undefined. */
  async unless<Value>(consequence: string, read: () => Promise<Value>): Promise<Value | undefined> {
    const value = await unlessDamaged(read)
    if (!(value instanceof UnreadableObject)) return value
    this.add(value.message, consequence)
    return undefined
  }

  /** Returns the damaged objects in a stable order. */
  sorted(): Damaged[] {
    return this.found.toSorted((one, other) => one.reason.localeCompare(other.reason))
  }

  requireNone(): void {
    const [first, ...others] = this.sorted()
    if (first === undefined) return
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`
    throw new RestoreError(
      `${first.reason}${more}. Put back a good version, or restore the rest with --skip-damaged; with --dry-run it shows what would be lacking`,
    )
  }
}
