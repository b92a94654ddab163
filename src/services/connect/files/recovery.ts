import type { SinkRecord } from '../data/record.ts'
import { ConnectError } from '../errors.ts'
import { type Plan, rangesOf } from './plan.ts'
import { schemaIn } from './projection.ts'
import { RecordFile, type StartContent } from './record-file.ts'

/**
 * Fills the files that an earlier run has planned and not uploaded. A worker that has been replaced
 * may still upload them, so each gets exactly the planned offsets, whatever the config is now.
 */
export class Recovery {
  readonly first: number
  /** The offset after all planned files, also those that are uploaded. */
  readonly next: number
  readonly files = new Map<Plan, RecordFile>()
  readonly #start: StartContent
  /** The planned ranges of offsets that are still to come, in descending order. */
  readonly #ranges: { readonly plan: Plan; readonly first: number; readonly next: number }[]

  constructor(missing: readonly Plan[], next: number, start: StartContent) {
    this.#ranges = missing
      .flatMap((plan) => rangesOf(plan).map((range) => ({ plan, ...range })))
      .sort((one, other) => other.first - one.first)
    this.first = this.#ranges.at(-1)?.first ?? next
    this.next = next
    this.#start = start
  }

  add(record: SinkRecord): void {
    const { offset } = record.origin
    while ((this.#ranges.at(-1)?.next ?? Infinity) <= offset) this.#ranges.pop()
    const range = this.#ranges.at(-1)
    if (range === undefined || offset < range.first) return
    const { objects, schema } = range.plan
    // A record of the other kind, such as a tombstone amid values, was not in the planned file.
    if ((record.value.value === null) === (objects[0]?.part === 'values')) return
    const file =
      this.files.get(range.plan) ??
      new RecordFile(record, objects, schema === null ? null : schemaIn(schema), this.#start)
    if (!file.add(record)) {
      throw new ConnectError(
        `${objects[0]?.key} was planned with other converters or transforms, and its records no longer fit one schema. Run the connector with its earlier config until that file is written.`,
      )
    }
    this.files.set(range.plan, file)
  }
}
