import { baseOffsetOf, HEADER_BYTES, sizeOf } from '../../src/records/batch.ts'
import { FILE_FAULTS, type FileFault } from '../file-faults.ts'
import type { SimBroker } from './broker.ts'
import type { Partition } from './client.ts'
import type { SimulatedDisk } from './disk.ts'
import type { SimulatedBucket } from './object-store.ts'
import type { SeededRandom } from './seeded-random.ts'

const FAULTS = Object.keys(FILE_FAULTS) as FileFault[]
const DERIVED = /\.(index|timeindex|snapshot|keyindex)$|leader-epoch-checkpoint$/
/** No start reads these. */
const UNUSED = /\.(tmp|deleted)$|-(stray|delete)\//

/** Damages the files of one machine, whether or not a process runs on it. */
export class FileDamage {
  readonly #disk: SimulatedDisk
  readonly #random: SeededRandom
  older: SimulatedDisk

  constructor(disk: SimulatedDisk, random: SeededRandom) {
    this.#disk = disk
    this.#random = random
    this.older = disk.copy(0)
  }

  /** Keeps the files as they are, for the fault `older`. */
  remember(): void {
    this.older = this.#disk.copy(0)
  }

  /** Damages about half of the files that can be rebuilt from the batches. */
  strikeDerived(): void {
    for (const file of this.#disk.files()) {
      if (DERIVED.test(file) && this.#random.oneIn(2)) this.#strike(file, this.#random.pick(FAULTS))
    }
  }

  /** Damages one file, and returns which and how. Each kind of file has the same chance. */
  strikeAny(): string {
    const random = this.#random
    const all = this.#disk.files()
    // Until its first checkpoint, only this file tells a log directory from a folder of the user's.
    const isOnlyClaim = (file: string) =>
      file === '/more/meta.properties' && !all.some((it) => /^\/more\/[^/]+checkpoint$/.test(it))
    const files = all.filter((file) => !UNUSED.test(file) && !isOnlyClaim(file))
    // Segments count twice.
    const kinds = [
      ...Map.groupBy(files, kindOf).values(),
      files.filter((file) => file.endsWith('.log')),
    ]
    const file = random.pick(random.pick(kinds))
    // With another id in it, a node rightly refuses to start.
    const fault = file.endsWith('meta.properties') ? 'missing' : random.pick(FAULTS)
    this.#strike(file, fault)
    return `${file} ${fault}`
  }

  /** Damages a segment with batches, and returns which and how. Most faults are flipped bits. */
  strikeSegment(): string {
    const random = this.#random
    const isSegment = (file: string) => file.endsWith('.log') && !UNUSED.test(file)
    const file = random.pick(
      this.#disk.files().filter((it) => isSegment(it) && this.#disk.sizeOf(it) > 0),
    )
    const fault = random.oneIn(2) ? 'flipped' : random.pick(FAULTS)
    this.#strike(file, fault)
    return `${file} ${fault}`
  }

  #strike(file: string, fault: FileFault): void {
    const where = this.#random.below(1_000_000) / 1_000_000
    this.#disk.damage(file, fault, where, this.older.readWhole(file))
  }
}

/** Flips a bit in another committed batch on each replica, and returns their offsets. */
export function strikeEachReplica(
  brokers: readonly SimBroker[],
  partition: Partition,
  random: SeededRandom,
): number[] {
  const replicas = brokers.filter((broker) => broker.replicaOf(partition) !== undefined)
  const places = replicas.map((broker) => committedBatches(broker, partition))
  const shared = [...(places[0]?.keys() ?? [])].filter((at) => places.every((it) => it.has(at)))
  if (replicas.length < 2 || shared.length < replicas.length) return []
  return replicas.map(({ disk }, index) => {
    const offset = shared.splice(random.below(shared.length), 1)[0]!
    const { file, end } = places[index]!.get(offset)!
    disk.flipBit(file, end - 1, 0)
    return offset
  })
}

/** Returns where the committed batches of a replica end, by their offsets. */
function committedBatches(broker: SimBroker, partition: Partition) {
  const { log, highWatermark } = broker.replicaOf(partition)!
  const places = new Map<number, { file: string; end: number }>()
  for (const segment of log.scrub.segments()) {
    const file = segment.path('.log')
    const bytes = broker.disk.readWhole(file) ?? Buffer.alloc(0)
    for (let end = 0; end + HEADER_BYTES <= bytes.length;) {
      const offset = baseOffsetOf(bytes, end)
      end += Math.max(sizeOf(bytes, end), HEADER_BYTES)
      if (offset >= log.localLogStartOffset && offset < highWatermark)
        places.set(offset, { file, end })
    }
  }
  return places
}

function kindOf(file: string): string {
  const name = file.slice(file.lastIndexOf('/') + 1).replace(/\d+/g, '')
  return file.includes('__cluster_metadata') ? `metadata ${name}` : name
}

/**
 * Damages the objects of a bucket that the cluster can write again. Those of segments are left out,
 * since they may have the only copy of their records.
 */
export class ObjectDamage {
  readonly #bucket: SimulatedBucket
  readonly #random: SeededRandom
  #older = new Map<string, Buffer | undefined>()
  /** The tag that the damage has left of each object. */
  readonly #damaged = new Map<string, string | undefined>()

  constructor(bucket: SimulatedBucket, random: SeededRandom) {
    this.#bucket = bucket
    this.#random = random
  }

  /** Keeps the objects as they are, for the fault `older`. */
  remember(): void {
    this.#older = new Map(this.#keys().map((key) => [key, this.#bucket.get(key)?.body]))
  }

  /** Damages one object, and returns which and how. Each kind of object has the same chance. */
  strikeAny(): string {
    const [bucket, random] = [this.#bucket, this.#random]
    const kinds = [...Map.groupBy(this.#keys(), kindOf).values()]
    if (kinds.length === 0) return 'no object yet'
    const key = random.pick(random.pick(kinds))
    const fault = random.pick(FAULTS)
    const where = random.below(1_000_000) / 1_000_000
    const body = FILE_FAULTS[fault](bucket.get(key)!.body, where, this.#older.get(key))
    if (body === undefined) bucket.remove(key)
    else bucket.set(key, body)
    this.#damaged.set(key, bucket.get(key)?.etag)
    return `${key} ${fault}`
  }

  isStillDamaged(key: string): boolean {
    return this.#damaged.has(key) && this.#damaged.get(key) === this.#bucket.get(key)?.etag
  }

  #keys(): string[] {
    return this.#bucket.keys().filter((key) => !/\.(log|index|page)$/.test(key))
  }
}
