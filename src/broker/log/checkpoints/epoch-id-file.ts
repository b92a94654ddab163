import { SerialQueue } from '../../../base/serial-queue.ts'
import type { Disk } from '../../../env/env.ts'
import { checksumOf } from './checkpoint-files.ts'

export const EPOCH_IDS = 'leader-epoch-ids'
/** The file is written anew when it has twice the size of its current lines, and this much more. */
const SLACK_BYTES = 64 * 1024

/** The ids of a partition, by leader epoch. */
type Ids = ReadonlyMap<number, number>

/**
 * The ids of leader epochs for all partitions of a log directory, so that they share one sync after
 * a failover. `docs/formats/epoch-ids-format.md` describes the file.
 */
export class EpochIdFile {
  readonly #disk: Disk
  readonly #directory: string
  readonly #path: string
  readonly #ids = new Map<string, Ids>()
  /** The partitions whose ids have changed, each with the number of its last change. */
  readonly #unstored = new Map<string, number>()
  /** The partitions whose lines were only read. A crash may have left them in the page cache. */
  readonly #found = new Set<string>()
  readonly #turns = new SerialQueue()
  /** The write that has not begun yet, and that further changes can join. */
  #next: Promise<void> | undefined
  #changeCount = 0
  /** How much may be appended before the file is written anew. */
  #roomBytes = 0

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
    this.#path = `${directory}/${EPOCH_IDS}`
  }

  /** Reads the file, and skips its damaged lines. */
  read(): void {
    const text = this.#disk.readWhole(this.#path)?.toString('latin1')
    if (text === undefined) return
    const latest = new Map<string, string>()
    for (const line of text.split('\n')) {
      const content = line.slice(0, line.lastIndexOf(' '))
      if (line === withChecksum(content)) latest.set(line.slice(0, line.indexOf(' ')), content)
    }
    this.#roomBytes = SLACK_BYTES - text.length
    for (const [key, content] of latest) {
      const pairs = content.split(' ').slice(1).map(parsePair)
      if (pairs.length === 0) continue
      this.#ids.set(key, new Map(pairs))
      this.#found.add(key)
      this.#roomBytes += 2 * content.length
    }
  }

  get(key: string): Ids | undefined {
    return this.#ids.get(key)
  }

  /** Replaces the ids of a partition. They are written with the next `store` of any partition. */
  set(key: string, ids: Ids = new Map()): void {
    const before = this.#ids.get(key)
    const isSame =
      (before?.size ?? 0) === ids.size && [...ids].every(([epoch, id]) => before?.get(epoch) === id)
    if (!this.#found.delete(key) && isSame) return
    if (ids.size === 0) this.#ids.delete(key)
    else this.#ids.set(key, ids)
    this.#unstored.set(key, ++this.#changeCount)
  }

  /** Makes the ids of a partition durable. Returns undefined if they are. Rejects with `DiskError`. */
  store(key: string): Promise<void> | undefined {
    if (!this.#unstored.has(key)) return undefined
    this.#next ??= this.#turns.run(() => this.#write())
    return this.#next
  }

  idle(): Promise<void> {
    return this.#turns.idle()
  }

  async #write(): Promise<void> {
    this.#next = undefined
    const changes = new Map(this.#unstored)
    if (changes.size === 0) return
    const lines = this.#format(changes.keys())
    this.#roomBytes -= lines.length
    if (this.#roomBytes < 0 || !(await this.#append(lines))) {
      const all = this.#format(this.#ids.keys())
      await this.#disk.replaceWhole(this.#path, all)
      this.#roomBytes = all.length + SLACK_BYTES
    }
    for (const [key, change] of changes) {
      if (this.#unstored.get(key) === change) this.#unstored.delete(key)
    }
  }

  /** Resolves to false if the file is gone or empty. */
  async #append(lines: Buffer): Promise<boolean> {
    await this.#disk.whenWritable?.(this.#directory)
    const file = this.#disk.open(this.#path, 'create')
    try {
      const sizeBytes = file.sizeBytes()
      if (sizeBytes === 0) return false
      await file.write([lines], sizeBytes)
      await file.sync()
      return true
    } finally {
      file.close()
    }
  }

  /** The text begins with a line break, which ends what a power cut has left of the last write. */
  #format(keys: Iterable<string>): Buffer {
    const lines = [...keys].map((key) => {
      const pairs = [...(this.#ids.get(key) ?? [])].map(([epoch, id]) => `${epoch}=${id}`)
      return withChecksum([key, ...pairs].join(' '))
    })
    return Buffer.from(`\n${lines.join('\n')}\n`, 'latin1')
  }
}

function withChecksum(content: string): string {
  return `${content} ${checksumOf(content)}`
}

function parsePair(pair: string): [epoch: number, id: number] {
  const [epoch, id] = pair.split('=')
  return [Number(epoch), Number(id)]
}
