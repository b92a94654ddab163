import type { Clock } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import type { StoredSchema } from './schema.ts'

/** The limits of one job for a worker. */
export const MAX_RECORDS = 200
const MAX_SIZE = 256 * 1024

/** Converts at least one item from the start of the list, and resolves to their results. */
type Convert<Item, Result> = (
  schema: StoredSchema,
  items: readonly Item[],
  client: string,
) => Promise<readonly Result[]>

interface Waiting<Item, Result> {
  readonly item: Item
  readonly size: number
  readonly resolve: (result: Result) => void
  readonly reject: (error: unknown) => void
}

/** Batches the records of one client and schema into worker jobs, which have a high fixed cost. */
export class RecordBatches<Item, Result> {
  readonly #clock: Clock
  readonly #convert: Convert<Item, Result>
  readonly #waiting = new Map<string, Map<StoredSchema, Waiting<Item, Result>[]>>()

  constructor(clock: Clock, convert: Convert<Item, Result>) {
    this.#clock = clock
    this.#convert = convert
  }

  add(client: string, schema: StoredSchema, item: Item, size: number): Promise<Result> {
    return new Promise((resolve, reject) => {
      const isFirst = !this.#waiting.has(client)
      const bySchema = this.#waiting.getOrInsertComputed(client, () => new Map())
      const waiting = bySchema.getOrInsertComputed(schema, (): Waiting<Item, Result>[] => [])
      waiting.push({ item, size, resolve, reject })
      if (isFirst) void this.#convertAll(client, bySchema)
    })
  }

  async #convertAll(client: string, bySchema: Map<StoredSchema, Waiting<Item, Result>[]>) {
    await endOfTurn(this.#clock)
    for (const [schema, records] of bySchema) {
      bySchema.delete(schema)
      try {
        for (let at = 0; at < records.length;) {
          const results = await this.#convert(schema, batchAt(records, at), client)
          for (const result of results) records[at++]?.resolve(result)
        }
      } catch (error) {
        for (const { reject } of records) reject(error)
      }
    }
    this.#waiting.delete(client)
  }
}

function batchAt<Item, Result>(records: readonly Waiting<Item, Result>[], start: number) {
  const batch: Item[] = []
  let total = 0
  for (const { item, size } of records.slice(start, start + MAX_RECORDS)) {
    if (total > MAX_SIZE) break
    batch.push(item)
    total += size
  }
  return batch
}
