import type { Disk } from '../../../env/env.ts'
import { fileName, offsetOfName } from '../segments/file-names.ts'
import type { ProducersAt } from './producer-replay.ts'
import { decodeProducers } from './producer-snapshot.ts'

/**
 * The producer snapshots of one partition: those in its folder, and those that are still to be
 * written.
 */
export class SnapshotFiles {
  readonly #disk: Disk
  readonly #directory: string
  /** The offsets of the snapshots that are on disk. */
  readonly #stored: Set<number>
  readonly #unwritten = new Map<number, Buffer>()

  /** `names` are the names of all files in the folder. */
  constructor(disk: Disk, directory: string, names: readonly string[]) {
    this.#disk = disk
    this.#directory = directory
    const offsets = names.map((name) => offsetOfName(name, '.snapshot'))
    this.#stored = new Set(offsets.filter((offset) => offset !== undefined))
  }

  #path(offset: number): string {
    return `${this.#directory}/${fileName(offset, '.snapshot')}`
  }

  /** Adds a snapshot of the producer state at `offset`, to be written by `write`. */
  add(offset: number, content: Buffer): void {
    this.#unwritten.set(offset, content)
  }

  has(offset: number): boolean {
    return this.#stored.has(offset) || this.#unwritten.has(offset)
  }

  /** Returns the offsets of all snapshots, latest first. */
  offsets(): number[] {
    return [...new Set([...this.#stored, ...this.#unwritten.keys()])].sort((a, b) => b - a)
  }

  /** Reads the snapshot at `offset`. Returns undefined if it is missing or damaged. */
  read(offset: number): ProducersAt | undefined {
    const content = this.#unwritten.get(offset) ?? this.#disk.readWhole(this.#path(offset))
    const producers = content === undefined ? undefined : decodeProducers(content)
    return producers === undefined ? undefined : { offset, producers }
  }

  /** Reads the valid snapshots at or below `offset`, latest first. */
  *upTo(offset: number): Generator<ProducersAt> {
    for (const known of this.offsets()) {
      const snapshot = known <= offset ? this.read(known) : undefined
      if (snapshot !== undefined) yield snapshot
    }
  }

  /**
   * Stores new snapshots durably: for deleted segments, they are the only source of the producer
   * state.
   */
  async write(upTo = Number.POSITIVE_INFINITY): Promise<void> {
    for (const [offset, content] of this.#unwritten) {
      if (offset > upTo) continue
      await this.#disk.replaceWhole(this.#path(offset), content)
      this.#stored.add(offset)
      this.#unwritten.delete(offset)
    }
  }

  dropUnwrittenBelow(offset: number): void {
    for (const known of this.#unwritten.keys()) if (known < offset) this.#unwritten.delete(known)
  }

  async remove(offset: number): Promise<void> {
    this.#unwritten.delete(offset)
    await this.#disk.remove(this.#path(offset))
    this.#stored.delete(offset)
  }

  /** Forgets a snapshot whose file was removed or renamed together with those of its segment. */
  forget(offset: number): void {
    this.#stored.delete(offset)
  }
}
