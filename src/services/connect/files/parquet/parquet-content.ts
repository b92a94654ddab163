import { keepNewest } from '../../../../base/keep-newest.ts'
import type { Clock } from '../../../../env/env.ts'
import type { SinkRecord } from '../../data/record.ts'
import type { Data } from '../../data/schema.ts'
import type { Config } from '../../plugins/definition.ts'
import type { Content, StartContent } from '../content.ts'
import { Lines } from '../lines.ts'
import { rowWriter } from '../row-writer.ts'
import { type AddedColumn, addedColumnsOf } from '../settings.ts'
import { fullnessOf } from './cells.ts'
import { type ColumnType, MIXED, merged, NULL } from './column-type.ts'
import { declaredType, ROW_STYLE } from './declared-type.ts'
import { encodeParquet } from './encode.ts'
import { holds, inferredType } from './inferred-type.ts'

interface Shared {
  readonly added: readonly AddedColumn[]
  readonly clock: Clock
  /** A file begins with the latest types of its topic, so that files seldom differ. */
  readonly typesOfTopics: Map<string, readonly ColumnType[]>
  write(data: Data): string
}

const MAX_TOPICS = 10_000

export function parquet(config: Config, clock: Clock): StartContent {
  const added = addedColumnsOf(config)
  const shared: Shared = { added, clock, typesOfTopics: new Map(), write: rowWriter(ROW_STYLE) }
  return (key, topic) => new ParquetContent(shared, key, topic)
}

/** The types are settled only at the end, so that any records can share a file if they must. */
class ParquetContent implements Content {
  readonly #shared: Shared
  readonly #key: string
  readonly #topic: string
  readonly #lines = new Lines()
  /** The types of the value and of each added column. */
  #types: readonly ColumnType[]
  /** For each of them, the declared type that was merged last. */
  #declared: readonly (ColumnType | undefined)[] = []
  #isFull: ReturnType<typeof fullnessOf> | undefined

  constructor(shared: Shared, key: string, topic: string) {
    this.#shared = shared
    this.#key = key
    this.#topic = topic
    this.#types = shared.typesOfTopics.get(topic) ?? []
  }

  get count(): number {
    return this.#lines.count
  }

  get sizeBytes(): number {
    return this.#lines.sizeBytes
  }

  get isFull(): boolean {
    this.#isFull ??= fullnessOf(this.#types)
    return this.#isFull(this.count, this.sizeBytes)
  }

  add(record: SinkRecord, mayRefuse: boolean): boolean {
    const { added, write } = this.#shared
    const parts = [record.value]
    let line = `[${write(record.value)}`
    for (const column of added) {
      const data = column.of(record)
      parts.push(data)
      line += `,${write(data)}`
    }
    if (!parts.every(this.#isHeld) && !this.#widen(parts, mayRefuse)) return false
    this.#lines.add(`${line}]`)
    return true
  }

  encode(): Promise<Buffer> {
    const { added, clock } = this.#shared
    const addedNames = added.map(({ name }) => name)
    const table = { chunks: this.#lines.take(), types: this.#types, addedNames }
    return encodeParquet(this.#key, table, clock)
  }

  readonly #isHeld = ({ schema, value }: Data, index: number): boolean => {
    const type = this.#types[index]
    if (type === undefined) return false
    return schema === null ? holds(type, value) : declaredType(schema) === this.#declared[index]
  }

  #widen(parts: readonly Data[], mayRefuse: boolean): boolean {
    let hasConflict = false
    const conflict = (next: ColumnType) => {
      // The types of earlier files bind no record.
      if (this.count === 0) return next
      hasConflict = true
      return MIXED
    }
    const own = parts.map(({ schema, value }) =>
      schema === null ? inferredType(value) : declaredType(schema),
    )
    const types = own.map((type, index) => merged(this.#types[index] ?? NULL, type, conflict))
    if (hasConflict && mayRefuse) return false
    if (types.some((type, index) => type !== this.#types[index])) this.#isFull = undefined
    this.#types = types
    this.#declared = own
    keepNewest(this.#shared.typesOfTopics.set(this.#topic, types), MAX_TOPICS)
    return true
  }
}
