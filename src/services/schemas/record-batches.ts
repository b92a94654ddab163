import { pushAll } from '../../base/push-all.ts'
import type { Clock } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import type { StoredSchema } from './schema.ts'

/** The limits of one job for a worker. The first is a default. */
export const MAX_RECORDS = 200
const MAX_SIZE = 256 * 1024

/** Converts at least one item from the start of the list, and resolves to their results. */
type Convert<Item, Result> = (
  schema: StoredSchema,
  items: readonly Item[],
  client: string,
) => Promise<readonly Result[]>

/** The items that wait for one schema, and the calls that they are from. */
interface Waiting<Item, Result> {
  readonly items: Item[]
  readonly calls: Call<Result>[]
}

interface Call<Result> {
  readonly count: number
  readonly resolve: (results: Result[]) => void
  readonly reject: (error: unknown) => void
}

export interface BatchLimits<Item> {
  readonly sizeOf: (item: Item) => number
  readonly maxRecords?: number | undefined
}

/** Batches the records of one client and schema into worker jobs, which have a high fixed cost. */
export class RecordBatches<Item, Result> {
  readonly #clock: Clock
  readonly #limits: BatchLimits<Item>
  readonly #convert: Convert<Item, Result>
  readonly #waiting = new Map<string, Map<StoredSchema, Waiting<Item, Result>>>()

  constructor(clock: Clock, limits: BatchLimits<Item>, convert: Convert<Item, Result>) {
    this.#clock = clock
    this.#limits = limits
    this.#convert = convert
  }

  /** Resolves to the results of all items, in their order. */
  add(client: string, schema: StoredSchema, items: readonly Item[]): Promise<Result[]> {
    return new Promise((resolve, reject) => {
      const isFirst = !this.#waiting.has(client)
      const bySchema = this.#waiting.getOrInsertComputed(client, () => new Map())
      const waiting: Waiting<Item, Result> = bySchema.getOrInsertComputed(schema, () => ({
        items: [],
        calls: [],
      }))
      pushAll(waiting.items, items)
      waiting.calls.push({ count: items.length, resolve, reject })
      if (isFirst) void this.#convertAll(client, bySchema)
    })
  }

  async #convertAll(client: string, bySchema: Map<StoredSchema, Waiting<Item, Result>>) {
    await endOfTurn(this.#clock)
    for (const [schema, { items, calls }] of bySchema) {
      bySchema.delete(schema)
      const results: Result[] = []
      let at = 0
      try {
        for (const { count, resolve } of calls) {
          while (results.length < count) {
            const converted = await this.#convert(schema, this.#batchAt(items, at), client)
            at += converted.length
            pushAll(results, converted)
          }
          resolve(results.splice(0, count))
        }
      } catch (error) {
        for (const { reject } of calls) reject(error)
      }
    }
    this.#waiting.delete(client)
  }

  #batchAt(items: readonly Item[], start: number): Item[] {
    const { sizeOf, maxRecords = MAX_RECORDS } = this.#limits
    const last = Math.min(items.length, start + maxRecords)
    let end = start
    for (let size = 0; end < last && size <= MAX_SIZE; end++) size += sizeOf(items[end]!)
    return items.slice(start, end)
  }
}
