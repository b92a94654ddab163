import type { SinkRecord } from '../data/record.ts'
import type { Schema } from '../data/schema.ts'
import type { Content } from './content.ts'
import type { Plan, PlannedObject } from './plan.ts'
import { projectData, schemaText } from './projection.ts'

/** An estimate of what an object takes in the heap, so that many small files count too. */
const OBJECT_BYTES = 4 * 1024
/** The size of a plan as JSON, without its objects, runs and schema. */
const PLAN_BYTES = 100

export type StartContent = (object: PlannedObject, topic: string) => Content

/** A file of records: one object for their values, and maybe others for keys and headers. */
export class RecordFile {
  readonly contents: readonly (readonly [key: string, content: Content])[]
  /** With `schema.compatibility`, the schema to which all values of the file are converted. */
  readonly schema: Schema | null
  count = 0
  planBytes: number
  readonly #objects: readonly PlannedObject[]
  readonly #first: number
  #next: number
  readonly #runs: number[] = []
  #runStart: number
  #schemaText: string | null = null

  /** The caller must still pass the record `first` to `add`. */
  constructor(
    first: SinkRecord,
    objects: readonly PlannedObject[],
    schema: Schema | null,
    start: StartContent,
  ) {
    this.contents = objects.map((object) => [object.key, start(object, first.topic)])
    this.schema = schema
    this.planBytes = PLAN_BYTES + Buffer.byteLength(JSON.stringify(objects))
    this.#objects = objects
    this.#first = this.#next = this.#runStart = first.origin.offset
  }

  get sizeBytes(): number {
    return this.contents.reduce(
      (sum, each) => sum + each[1].sizeBytes + OBJECT_BYTES,
      this.planBytes,
    )
  }

  get isFull(): boolean {
    return this.contents.some((each) => each[1].isFull)
  }

  get plan(): Plan {
    const [first, next] = [this.#first, this.#next]
    return { objects: this.#objects, first, next, runs: this.#runs, schema: this.#schemaText }
  }

  /**
   * Returns false if the record needs another file. Then, and after a `DataError`, nothing has
   * changed. `isAfterOthers` says that the previous record did not go into this file.
   */
  add(given: SinkRecord, mayRefuse = false, isAfterOthers = false): boolean {
    const value = this.schema === null ? given.value : projectData(given.value, this.schema)
    if (value === undefined) return false
    const record = value === given.value ? given : { ...given, value }
    const steps = this.contents.map((each) => each[1].prepare(record, mayRefuse))
    if (!steps.every((step) => step !== undefined)) return false
    for (const step of steps) step()
    if (record !== given && this.schema !== null && this.#schemaText === null) {
      this.#schemaText = schemaText(this.schema)
      this.planBytes += Buffer.byteLength(JSON.stringify(this.#schemaText))
    }
    const { offset } = record.origin
    if (isAfterOthers) {
      const [own, others] = [this.#next - this.#runStart, offset - this.#next]
      this.#runs.push(own, others)
      this.planBytes += `${own},${others},`.length
      this.#runStart = offset
    }
    this.#next = offset + 1
    this.count++
    return true
  }
}
