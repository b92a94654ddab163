import { ErrorCode } from '#protocol'
import { ownBytes } from '../../../../base/own-bytes.ts'
import { BrokerError } from '../../../../client/broker-error.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { Reader } from '../../../../client/reader.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { bagOf, textHeader } from '../devices/properties.ts'

export interface Command {
  /** The URL-encoded properties, which are appended to the MQTT topic. */
  readonly bag: string
  readonly payload: Buffer
}

interface Place {
  readonly partition: number
  readonly offset: number
}

interface Part {
  readonly records: readonly ReceivedRecord[]
  readonly nextOffset: number
}

/** The size of each of the two generations of the cache, `#recent` and `#older`. */
const GENERATION_BYTES = 8 * 1024 * 1024
const OVERHEAD_BYTES = 256
/** So many offsets are read ahead, because their devices will soon ask for those commands. */
const READ_AHEAD = 500
const MAX_SCANNED = 2_000

/**
 * Gives the properties and bodies of commands: from memory if they are recent, else from the log.
 */
export class CommandCache {
  readonly #client: KafkaClient
  readonly #topic: string
  #recent = new Map<string, Command>()
  #older = new Map<string, Command>()
  #recentBytes = 0
  /** The log is read once at a time, because one read may bring what the next one wants. */
  #reading: Promise<unknown> = Promise.resolve()

  constructor(client: KafkaClient, topic: string) {
    this.#client = client
    this.#topic = topic
  }

  keep(record: ReceivedRecord): Command {
    const to = textHeader('$.to', `/devices/${record.key}/messages/deviceBound`)
    const payload = ownBytes(record.value ?? Buffer.alloc(0))
    const command = { bag: bagOf([to, ...record.headers]), payload }
    if (this.#recentBytes > GENERATION_BYTES) {
      this.#older = this.#recent
      this.#recent = new Map()
      this.#recentBytes = 0
    }
    this.#recent.set(nameOf(record), command)
    this.#recentBytes += OVERHEAD_BYTES + command.bag.length + payload.length
    return command
  }

  /** Resolves to undefined if the log no longer has the record. */
  async read(place: Place): Promise<Command | undefined> {
    const known = this.#known(place)
    if (known !== undefined) return known
    return this.#inTurn(async () => {
      const meanwhile = this.#known(place)
      if (meanwhile !== undefined) return meanwhile
      const { records } = await this.#fetch(place, place.offset + READ_AHEAD)
      const [first] = records.map((record) => this.keep(record))
      return records[0]?.offset === place.offset ? first : undefined
    })
  }

  /** Resolves to the next few records from a position on, whichever devices they are for. */
  scan(place: Place, endOffset: number): Promise<Part> {
    return this.#inTurn(() => this.#fetch(place, Math.min(endOffset, place.offset + MAX_SCANNED)))
  }

  clear(): void {
    this.#recent.clear()
    this.#older.clear()
  }

  #known(place: Place): Command | undefined {
    const name = nameOf(place)
    return this.#recent.get(name) ?? this.#older.get(name)
  }

  #inTurn<Value>(read: () => Promise<Value>): Promise<Value> {
    const reading = this.#reading.then(read, read)
    this.#reading = reading
    return reading
  }

  async #fetch({ partition, offset }: Place, endOffset: number): Promise<Part> {
    const reader = new Reader(this.#client, {
      isolation: 'read_committed',
      reset: 'earliest',
      maxWaitMs: 0,
      partitionMaxBytes: 256 * 1024,
      partBytes: 1024 * 1024,
      onUnreadable: () => {},
    })
    reader.assign([{ topic: this.#topic, partition, offset, endOffset }])
    const { world, settings } = this.#client
    const deadlineMs = world.clock.monotonicMs() + settings.timeoutMs
    try {
      while (!reader.isAtEnd) {
        const nextOffset = reader.undelivered[0]?.offset ?? offset
        if (nextOffset > offset) return { records: [], nextOffset }
        if (world.clock.monotonicMs() > deadlineMs) {
          throw new BrokerError(ErrorCode.REQUEST_TIMED_OUT)
        }
        const records = await reader.next(100)
        const last = records.at(-1)
        if (last !== undefined) return { records, nextOffset: last.offset + 1 }
      }
      return { records: [], nextOffset: endOffset }
    } finally {
      reader.close()
    }
  }
}

function nameOf({ partition, offset }: Place): string {
  return `${partition}:${offset}`
}
