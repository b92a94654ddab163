import type { Log } from '../../../../src/broker/log/log.ts'
import { stampOffset } from '../../../../src/records/batch.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { EPOCH_MS } from '../../clock.ts'
import type { ExpectedBatch, ExpectedLog } from './expected-log.ts'
import { COMPACTED, type Logs } from './logs.ts'

const KEYS = 3

/** Works on one log, and keeps track of what it promises. It never asks for a flush. */
export class Replica {
  readonly topic: string
  leaderEpoch = 0
  #topicId: string
  #logs: Logs | undefined
  #log: Log | undefined
  #batches: readonly ExpectedBatch[] = []
  #durableOffset = 0
  #startOffset = 0
  #wantedStartOffset = 0
  /** During a truncation, only offsets below it are promised. */
  #cutOffset = Number.POSITIVE_INFINITY
  #isBeingEmptied = false
  /** Number of batches so far, which makes each of them different. */
  #count = 0

  constructor(topic: string) {
    this.topic = topic
    this.#topicId = idOf(topic)
  }

  get log(): Log {
    if (this.#log === undefined) throw new Error(`${this.topic} is not open`)
    return this.#log
  }

  /** What a partition would acknowledge. */
  get #acknowledged(): number {
    return Math.min(this.log.durableOffset, this.log.appends.firstOpenGap)
  }

  /** True if nothing more will become durable. */
  get isSettled(): boolean {
    return this.log.failed !== undefined || this.#acknowledged >= this.log.logEndOffset
  }

  /** Promises outlast the process that made them. */
  expected(): ExpectedLog {
    if (this.#log !== undefined) {
      this.#durableOffset = Math.max(this.#durableOffset, this.#acknowledged)
      this.#startOffset = Math.max(this.#startOffset, this.#log.logStartOffset)
    }
    this.#durableOffset = Math.min(this.#durableOffset, this.#cutOffset)
    return {
      topic: this.topic,
      topicId: this.#topicId,
      batches: this.#batches,
      durableOffset: this.#durableOffset,
      startOffset: this.#startOffset,
      wantedStartOffset: this.#wantedStartOffset,
      isBeingEmptied: this.#isBeingEmptied,
    }
  }

  /** After a crash, batches that were not durable may be gone, and others take their offsets. */
  async open(logs: Logs): Promise<void> {
    this.#logs = logs
    const log = await logs.open(this.topic, this.#topicId, (moved) => {
      this.#log = moved
    })
    this.#log = log
    this.#keepBelow(Math.max(log.logEndOffset, this.#durableOffset))
  }

  #keepBelow(offset: number): void {
    this.#batches = this.#batches.filter(({ nextOffset }) => nextOffset <= offset)
  }

  /**
   * Appends as a follower does, `gap` offsets after the end. Batches have the same number of records
   * throughout, so that one which should be gone always finds an end that it continues. Returns
   * false if the log refuses.
   */
  append({ valueBytes = 40, gap = 0 } = {}): boolean {
    const { log, leaderEpoch } = this
    const number = ++this.#count
    const key = this.topic === COMPACTED ? `key ${number % KEYS}` : undefined
    const producerId = key !== undefined || number % 3 === 0 ? -1 : number % 3
    const last = this.#batches.findLast((batch) => batch.producerId === producerId)
    const nextSequence = last ? last.baseSequence + last.nextOffset - last.baseOffset : 0
    const baseSequence = producerId < 0 ? -1 : nextSequence
    const value = Buffer.from(`${this.topic} ${number} `.padEnd(valueBytes, '-'))
    const record = { key: key === undefined ? null : Buffer.from(key), value }
    const records = key === undefined ? [record, { key: null, value: null }] : [record]
    const producerEpoch = producerId < 0 ? -1 : 0
    const producer = { producerId, producerEpoch, baseSequence }
    const batch = buildBatch({ records, timestampMs: EPOCH_MS, ...producer })
    const baseOffset = log.logEndOffset + gap
    stampOffset(batch, baseOffset, leaderEpoch)
    const bytes = batch.toString('base64', 16)
    if (log.append(batch, 'replication', -1).errorCode !== 0) return false
    const nextOffset = baseOffset + records.length
    const accepted = { baseOffset, nextOffset, producerId, baseSequence, bytes, leaderEpoch, key }
    this.#batches = [...this.#batches, accepted]
    return true
  }

  /** Removes the last `count` batches. */
  async truncate(count: number): Promise<void> {
    const offset = this.#batches.at(-count - 1)?.nextOffset
    if (offset === undefined) throw new Error(`${this.topic} has too few batches`)
    this.#cutOffset = offset
    try {
      await this.log.truncateTo(offset)
      this.#keepBelow(offset)
    } finally {
      this.#durableOffset = Math.min(this.#durableOffset, offset)
      this.#cutOffset = Number.POSITIVE_INFINITY
    }
  }

  async restartAt(offset: number): Promise<void> {
    this.#isBeingEmptied = true
    await this.log.restartAt(offset)
    this.#emptied(offset)
  }

  #emptied(offset: number): void {
    this.#batches = []
    this.#durableOffset = offset
    this.#startOffset = offset
    this.#wantedStartOffset = offset
    this.#isBeingEmptied = false
  }

  /** Deletes the log and creates it again: of a new topic with the same name, or of the same. */
  async recreate(topic: 'new' | 'same'): Promise<void> {
    const logs = this.#logs!
    this.#isBeingEmptied = true
    await logs.manager.delete(this.log)
    this.#log = undefined
    this.#emptied(0)
    if (topic === 'new') this.#topicId = idOf(`${this.topic}${this.#count}`)
    await this.open(logs)
  }

  async deleteRecords(offset: number): Promise<void> {
    this.#wantedStartOffset = offset
    await this.log.advanceLogStart(offset)
  }

  async applyRetention(nowMs: number): Promise<void> {
    this.#wantedStartOffset = this.log.highWatermark
    const freedBytes = await this.log.applyRetention(nowMs)
    if (freedBytes === 0) throw new Error(`retention leaves ${this.topic} as it is`)
    this.#wantedStartOffset = this.log.logStartOffset
  }
}

function idOf(name: string): string {
  return name.padEnd(22, 'A')
}
