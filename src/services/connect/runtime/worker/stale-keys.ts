/** Finds the keys that have a row in a topic, but none in its table. */
import { ErrorCode } from '#protocol'
import { isObject, parsedJson } from '../../../../base/json/json.ts'
import { BrokerError } from '../../../../client/broker-error.ts'
import { Leaders } from '../../../../client/leaders.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { SpillingSet } from '../../../../env/node/disk/spilling-set.ts'
import { partitionOfKey } from '../../../../records/key-partition.ts'
import {
  type OffsetRange,
  partitionRange,
  rangeOf,
  readOwnKeys,
  readState,
} from '../../../state/read-state.ts'
import { valueReader } from '../../converters/json/value-reader.ts'
import { JsonScanner } from '../../data/json-scanner.ts'
import { jsonWriter, schemalessText } from '../../data/json-text.ts'
import type { Value } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import type { KeySearch, TopicObstacle } from '../../plugins/task.ts'
import { OFFSETS_TOPIC } from '../names.ts'
import type { RunContext } from './run.ts'

type Range = OffsetRange & { readonly partition: number }

const STYLE = { hasNumericDecimals: false, replacesNullWithDefault: false }

/** Does the work of `SourceTopics.staleKeys`, for a topic that is named as in the cluster. */
export async function* findStaleKeys(
  run: RunContext,
  search: KeySearch,
): AsyncGenerator<readonly Value[] | TopicObstacle, void> {
  const { client } = run
  const { partitions } = await client.withRetries(() => Leaders.of(client, [search.topic]))
  const ranges: Range[] = []
  for (const each of partitions) ranges.push({ ...each, ...(await partitionRange(client, each)) })
  const keys = new TopicKeys(run, search, ranges)
  try {
    const obstacle = await keys.readTopic()
    // A user who replaces the topic must know that another source writes to it.
    if (obstacle) return yield (await hasOtherSource(run, search.topic)) ? 'foreign' : obstacle
    if (keys.hasRecords) {
      for await (const some of search.keys()) for (const key of some) await keys.remove(key)
      yield []
    }
    let isOwn = false
    for await (const stale of keys.remaining()) {
      isOwn ||= !(await hasOtherSource(run, search.topic))
      if (!isOwn) return yield 'foreign'
      yield stale
    }
    if (ranges.some(({ start }) => start > 0)) yield 'cut'
  } finally {
    keys.close()
  }
}

/**
 * The keys that have a row in a topic. Each is kept as the JSON that its bytes decode to, so keys
 * with equal bytes are equal, whatever their converter rounds or leaves out.
 */
class TopicKeys {
  hasRecords = false
  readonly #run: RunContext
  readonly #search: KeySearch
  readonly #ranges: readonly Range[]
  readonly #texts = new SpillingSet()
  readonly #keyOf: (text: string) => Value

  constructor(run: RunContext, search: KeySearch, ranges: readonly Range[]) {
    const read = valueReader(search.keySchema, { replacesNull: false })
    this.#run = run
    this.#search = search
    this.#ranges = ranges
    this.#keyOf = (text) => read(new JsonScanner(text))
  }

  async readTopic(): Promise<TopicObstacle | undefined> {
    const total = this.#ranges.reduce((sum, { start, end }) => sum + end - start, 0)
    let done = 0
    try {
      for (const range of this.#ranges) {
        for await (const records of readState(this.#run.client, this.#search.topic, range)) {
          for (const record of records) {
            const obstacle = await this.#apply(record)
            if (obstacle !== undefined) return obstacle
          }
          this.#search.onProgress((done + records.at(-1)!.offset - range.start) / total)
        }
        done += range.end - range.start
      }
      return undefined
    } catch (error) {
      if (error instanceof BrokerError && error.code === ErrorCode.OFFSET_OUT_OF_RANGE) return 'cut'
      if (error instanceof DataError) return 'rekeyed'
      throw error
    }
  }

  async remove(key: Value): Promise<void> {
    await this.#texts.set(await this.#textOf(await this.#bytesOf(key)), false)
  }

  async *remaining(): AsyncGenerator<Value[], void> {
    for await (const texts of this.#texts.members()) {
      if (texts.length > 0) yield texts.map(this.#keyOf)
    }
  }

  close(): void {
    this.#texts.close()
  }

  async #apply(record: ReceivedRecord): Promise<TopicObstacle | undefined> {
    const { topic, partition, key, value, isTransactional } = record
    // A source writes only in transactions.
    if (!isTransactional) return 'foreign'
    const data = await this.#run.conversion.converterOf('value').fromBytes(topic, value)
    const kind = data.value === null ? 'delete' : this.#search.classify(data)
    if (kind === 'foreign' || kind === 'mixed') return kind
    if (kind === 'truncate') return undefined
    if (key === null) return 'rekeyed'
    const text = await this.#textOf(key)
    const isSame = (await this.#bytesOf(this.#keyOf(text)))?.equals(key)
    if (!isSame) return 'rekeyed'
    if (partitionOfKey(key, 0, key.length, this.#ranges.length) !== partition) return 'moved'
    await this.#texts.set(text, kind === 'row')
    this.hasRecords = true
    return undefined
  }

  #bytesOf(value: Value) {
    const { topic, keySchema: schema } = this.#search
    return this.#run.conversion.converterOf('key').toBytes(topic, { schema, value })
  }

  async #textOf(bytes: Buffer | null): Promise<string> {
    const converter = this.#run.conversion.converterOf('key')
    const { schema, value } = await converter.fromBytes(this.#search.topic, bytes)
    return schema === null ? schemalessText(value) : jsonWriter(schema, STYLE)(value)
  }
}

/** Whether another source has used the topic. That of another shard has events just like ours. */
async function hasOtherSource({ client, context }: RunContext, topic: string): Promise<boolean> {
  const [sources, users] = [new Set<unknown>(), new Set<unknown>()]
  const range = await rangeOf(client, OFFSETS_TOPIC)
  for await (const records of readOwnKeys(client, OFFSETS_TOPIC, range, Buffer.from('['))) {
    for (const { key } of records) {
      const parts = parsedJson(`${key}`)
      const [name, kind, id] = Array.isArray(parts) ? parts : []
      if (kind === 'offset' || kind === 'history') sources.add(name)
      else if (kind === 'topic' && isObject(id) && id['topic'] === topic) users.add(name)
    }
  }
  return [...users].some((name) => name !== context.name && sources.has(name))
}
