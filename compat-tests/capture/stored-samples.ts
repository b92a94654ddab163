import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const folder = fileURLToPath(new URL('../../test/golden/stored', import.meta.url))

/** One record of an internal topic, or one whole file, as the broker stored it. */
interface StoredSample {
  readonly broker: string
  readonly key?: string
  readonly value: string
}

/** Limits samples with similar content. */
const SAMPLES_OF_EACH_KIND = 4

/**
 * Collects records and files from the data directories of stopped brokers, for test/golden/stored.
 */
export class StoredSamples {
  readonly #offsets: StoredSample[] = []
  readonly #transactions: StoredSample[] = []
  readonly #shareState: StoredSample[] = []
  readonly #snapshots: StoredSample[] = []
  readonly #transactionIndexes: StoredSample[] = []

  collect(dataDirectory: string, broker: string): void {
    for (const directory of readdirSync(dataDirectory)) {
      const path = join(dataDirectory, directory)
      if (directory.startsWith('__consumer_offsets-')) {
        this.#offsets.push(...samplesOf(path, broker))
      } else if (directory.startsWith('__transaction_state-')) {
        this.#transactions.push(...samplesOf(path, broker))
      } else if (directory.startsWith('__share_group_state-')) {
        // Ottla writes only snapshots, so it reads nothing else.
        this.#shareState.push(
          ...samplesOf(path, broker).filter(({ key }) => key?.startsWith('0000')),
        )
      } else if (/-\d+$/.test(directory)) {
        for (const name of readdirSync(path)) {
          const value = () => readFileSync(join(path, name)).toString('hex')
          if (name.endsWith('.snapshot')) this.#snapshots.push({ broker, value: value() })
          if (name.endsWith('.txnindex')) this.#transactionIndexes.push({ broker, value: value() })
        }
      }
    }
  }

  /** Adds record types of `__consumer_offsets` that have no sample yet. */
  addMissing(): void {
    const known = JSON.parse(readFileSync(pathOf('consumer-offsets'), 'utf8')) as StoredSample[]
    const typeOf = ({ key }: StoredSample) => key?.slice(0, 4)
    const types = new Set(known.map(typeOf))
    const missing = biggestOfEachKind(this.#offsets).filter((sample) => !types.has(typeOf(sample)))
    write('consumer-offsets', [...known, ...missing])
  }

  /** Replaces all sample files. */
  write(): void {
    mkdirSync(folder, { recursive: true })
    write('consumer-offsets', biggestOfEachKind(this.#offsets))
    write('transaction-state', biggestOfEachKind(this.#transactions))
    write('share-group-state', biggestOfEachKind(this.#shareState))
    write('producer-snapshot', biggestOfEachKind(this.#snapshots))
    write('transaction-index', biggestOfEachKind(this.#transactionIndexes))
  }
}

/** Returns the records in a partition's first segment. */
function samplesOf(path: string, broker: string): StoredSample[] {
  const segment = readFileSync(join(path, `${'0'.repeat(20)}.log`))
  return [...recordsOf(segment)].map(([key, value]) => ({
    broker,
    key: key.toString('hex'),
    value: value.toString('hex'),
  }))
}

function pathOf(name: string): string {
  return join(folder, `${name}.json`)
}

function write(name: string, samples: readonly StoredSample[]): void {
  if (samples.length === 0) throw new Error(`the brokers stored nothing for ${name}`)
  writeFileSync(pathOf(name), `${JSON.stringify(samples, null, 2)}\n`)
}

/** Samples are of the same kind if broker, key type and value version are equal. */
function biggestOfEachKind(samples: readonly StoredSample[]): StoredSample[] {
  const kinds = new Map<string, StoredSample[]>()
  const different = new Map(samples.map((sample) => [`${sample.key}/${sample.value}`, sample]))
  for (const sample of different.values()) {
    const kind = `${sample.broker}/${sample.key?.slice(0, 4)}/${sample.value.slice(0, 4)}`
    kinds.set(kind, [...(kinds.get(kind) ?? []), sample])
  }
  const bySize = (left: StoredSample, right: StoredSample) => right.value.length - left.value.length
  return [...kinds.values()].flatMap((kind) => kind.sort(bySize).slice(0, SAMPLES_OF_EACH_KIND))
}

/** Yields the keys and values of all records in an uncompressed segment, except tombstones. */
function* recordsOf(segment: Buffer): Generator<[Buffer, Buffer]> {
  let batch = 0
  while (segment.length - batch >= 61 && segment.readInt8(batch + 16) === 2) {
    const end = batch + 12 + segment.readInt32BE(batch + 8)
    if ((segment.readInt16BE(batch + 21) & 7) !== 0) throw new Error('a compressed batch')
    const records = new Varints(segment, batch + 61)
    // Skips transaction markers.
    if ((segment.readInt16BE(batch + 21) & 32) !== 0) records.position = end
    while (records.position < end) {
      const recordEnd = records.next() + records.position
      records.position += 1
      records.next()
      records.next()
      const key = records.bytes()
      const value = records.bytes()
      if (key !== undefined && value !== undefined) yield [key, value]
      records.position = recordEnd
    }
    batch = end
  }
}

class Varints {
  position: number
  readonly #bytes: Buffer

  constructor(bytes: Buffer, position: number) {
    this.#bytes = bytes
    this.position = position
  }

  /**
   * Reads a zigzag varint. Values above 32 bits, which only timestamps have, lose their upper bits.
   */
  next(): number {
    let value = 0
    for (let shift = 0; ; shift += 7) {
      const byte = this.#bytes.readUInt8(this.position++)
      value |= (byte & 127) << shift
      if (byte < 128) return (value >>> 1) ^ -(value & 1)
    }
  }

  bytes(): Buffer | undefined {
    const length = this.next()
    if (length < 0) return undefined
    this.position += length
    return this.#bytes.subarray(this.position - length, this.position)
  }
}
