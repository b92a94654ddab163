import { expect } from 'vitest'
import {
  type Api,
  isInRange,
  type PutEntry,
  type ReadRecord,
  textOf,
} from '../../unit/gateways/kinesis/api.ts'

const KEYS = 12

/** Puts numbered records through several nodes, and follows the shards as KCL does. */
export class Traffic {
  readonly #stream: string
  readonly #apis: readonly Api[]
  /** By the data of the record. */
  readonly #acknowledged = new Map<string, PutEntry>()
  readonly #followed: ReadRecord[] = []
  readonly #writing: Promise<unknown>
  #isStopped = false
  #isOver = false
  readonly #following: Promise<unknown>
  /** Requests and records that have failed. */
  failures = 0

  constructor(stream: string, apis: readonly Api[], firstShards: readonly string[]) {
    this.#stream = stream
    this.#apis = apis
    this.#writing = Promise.all(apis.map((_, writer) => this.#write(writer)))
    const ended = new Set<string>()
    this.#following = Promise.all(firstShards.map((shard) => this.#follow(shard, ended)))
  }

  /** Resolves when some more records have been stored. */
  async goesOn(): Promise<void> {
    const wanted = this.#acknowledged.size + 3 * KEYS * this.#apis.length
    await expect.poll(() => this.#acknowledged.size, { interval: 5 }).toBeGreaterThan(wanted)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#isOver = true
    await Promise.all([this.#writing, this.#following])
  }

  /** Stops, and checks all that was acknowledged, followed and stored. */
  async verify(api: Api): Promise<void> {
    this.#isStopped = true
    await this.#writing
    const stored = await api.readAll(this.#stream)
    await expect.poll(() => this.#followed.length).toBeGreaterThanOrEqual(stored.length)
    await this.stop()
    const places = new Map<string, PutEntry>(
      stored.map((each) => [
        textOf(each),
        { ShardId: each.shard.ShardId ?? '', SequenceNumber: each.SequenceNumber },
      ]),
    )
    expect(places.size).toBe(stored.length)
    const isElsewhere = ([data, { ShardId, SequenceNumber }]: [string, PutEntry]) =>
      places.get(data)?.ShardId !== ShardId || places.get(data)?.SequenceNumber !== SequenceNumber
    expect([...this.#acknowledged].filter(isElsewhere)).toEqual([])
    const isAcknowledged = (record: ReadRecord) => this.#acknowledged.has(textOf(record))
    expect(
      stored
        .filter(isAcknowledged)
        .filter((each) => !isInRange(each.PartitionKey ?? '', each.shard)),
    ).toEqual([])
    const numbers = (records: readonly ReadRecord[]) =>
      records.map((each) => each.SequenceNumber).sort()
    expect(numbers(this.#followed)).toEqual(numbers(stored))
    for (const own of Map.groupBy(
      this.#followed.filter(isAcknowledged),
      (each) => each.PartitionKey,
    ).values()) {
      const rounds = own.map((each) => Number.parseInt(textOf(each), 10))
      expect(rounds).toEqual(rounds.toSorted((left, right) => left - right))
      expect(own.map((each) => each.SequenceNumber)).toEqual(numbers(own))
    }
  }

  /** Each writer has its own keys, and takes the nodes in turn. */
  async #write(writer: number): Promise<void> {
    for (let round = 0; !this.#isStopped; round++) {
      const records = Array.from({ length: KEYS }, (_, index): [string, string] => {
        const key = `${writer}.${index}`
        return [key, `${round} of ${key}`]
      })
      const entries = await this.#api(writer + round)
        .put(this.#stream, records)
        .catch(() => [])
      for (const [index, [, data]] of records.entries()) {
        const entry = entries[index]
        if (entry?.SequenceNumber === undefined) this.failures++
        else this.#acknowledged.set(data, entry)
      }
    }
  }

  async #follow(shardId: string, ended: Set<string>): Promise<void> {
    let iterator: string | undefined
    for (let turn = 0; !this.#isOver; turn++) {
      const api = this.#api(turn)
      iterator ??= await api.iterator(this.#stream, shardId).catch(() => undefined)
      const page = await api.page(iterator).catch(() => undefined)
      if (page === undefined) {
        this.failures++
        continue
      }
      this.#followed.push(...page.Records)
      iterator = page.NextShardIterator
      if (iterator !== undefined) continue
      ended.add(shardId)
      const ready = page.ChildShards?.filter((child) =>
        child.ParentShards?.every((each) => ended.has(each)),
      )
      await Promise.all((ready ?? []).map((child) => this.#follow(child.ShardId ?? '', ended)))
      return
    }
  }

  #api(turn: number): Api {
    return this.#apis[turn % this.#apis.length]!
  }
}
