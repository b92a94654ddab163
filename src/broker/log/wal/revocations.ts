import { SerialQueue } from '../../../base/serial-queue.ts'
import type { Disk } from '../../../env/env.ts'
import { allDone } from '../all-done.ts'
import { formatChecked, parseChecked } from '../checkpoints/checkpoint-files.ts'

/** Both have the whole list, so that truncated records do not return if one is lost or damaged. */
const COPIES = ['ottla-a.revoked', 'ottla-b.revoked']

/** By `keyOfPartition`, the position in one file below which that log's batches are not replayed. */
export type Revoked = ReadonlyMap<string, number>

const NONE_REVOKED: Revoked = new Map()

/**
 * The entries of a write-ahead log that a start must not replay, since their log was truncated or
 * replaced. The list has files of its own, because the write-ahead log may be full.
 */
export class Revocations {
  /** True if the list exists, and none of its copies can be read. */
  readonly isDamaged: boolean
  readonly #disk: Disk
  readonly #paths: readonly string[]
  /** The key is the salt in hex, so nothing applies to a later use of a file. */
  readonly #bySalt = new Map<string, Map<string, number>>()
  readonly #turns = new SerialQueue()
  /** The write that has yet to begin. */
  #nextWrite: Promise<void> | undefined
  #exists: boolean

  /** Reads the list of a log directory. What either copy has is revoked. */
  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#paths = COPIES.map((name) => `${directory}/${name}`)
    const found = this.#paths.flatMap((path) => disk.readWhole(path) ?? [])
    const valid = found.map(parseChecked).flatMap((copy) => (copy?.generation ? copy : []))
    this.#exists = found.length > 0
    this.isDamaged = this.#exists && valid.length === 0
    for (const line of valid.flatMap(({ entries }) => entries)) {
      const [salt = '', key = '', position] = line.split(' ')
      this.add(Buffer.from(salt, 'hex'), key, Number(position))
    }
  }

  of(salt: Buffer): Revoked {
    return this.#bySalt.get(salt.toString('hex')) ?? NONE_REVOKED
  }

  /** Revokes the entries of one log below `position`. `store` must follow. */
  add(salt: Buffer, key: string, position: number): void {
    const revoked = this.#bySalt.getOrInsertComputed(
      salt.toString('hex'),
      () => new Map<string, number>(),
    )
    revoked.set(key, Math.max(position, revoked.get(key) ?? 0))
  }

  /** Resolves once the list is durable. Calls during a write share the next one. */
  store(): Promise<void> {
    this.#nextWrite ??= this.#turns.run(async () => {
      this.#nextWrite = undefined
      const lines = [...this.#bySalt].flatMap(([salt, revoked]) =>
        [...revoked].map(([key, position]) => `${salt} ${key} ${position}`),
      )
      const content = formatChecked(lines, 1)
      this.#exists = true
      await allDone(this.#paths.map((path) => this.#disk.replaceWhole(path, content)))
    })
    return this.#nextWrite
  }

  /** Drops all but these salts, whose files must be durably erased. An empty list is removed. */
  async keepOnly(salts: readonly Buffer[]): Promise<void> {
    const kept = salts.map((salt) => salt.toString('hex'))
    for (const salt of this.#bySalt.keys()) if (!kept.includes(salt)) this.#bySalt.delete(salt)
    await this.#turns.run(async () => {
      if (!this.#exists || this.#bySalt.size > 0) return
      for (const path of this.#paths) await this.#disk.remove(path)
      this.#exists = false
    })
  }

  idle(): Promise<void> {
    return this.#turns.idle()
  }
}
