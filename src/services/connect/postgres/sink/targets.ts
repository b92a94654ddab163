/** Finds the table of an event, and makes it fit if the config allows that. */

import { JsonNumber } from '../../../../base/json/exact-json.ts'
import { memberOf } from '../../data/members.ts'
import type { SinkRecord } from '../../data/record.ts'
import { ConnectError, DataError } from '../../errors.ts'
import type { TaskContext } from '../../plugins/task.ts'
import type { Connection } from '../connection.ts'
import { readTable } from './catalog.ts'
import { type Event, hasType, type Skipped } from './events.ts'
import { addColumns, createTable } from './evolution.ts'
import type { Field } from './fields.ts'
import { newColumnsOf } from './initial-values.ts'
import {
  foldIdentifier,
  NAME_PLACEHOLDER,
  qualifyTable,
  shown,
  type TableName,
  tableNameOf,
} from './names.ts'
import type { Options } from './options.ts'
import { TargetTable } from './target.ts'
import { Placeholder } from './values/placeholder.ts'
import { requireTolerated, type Warn } from './warnings.ts'

/** Tables are read again after this time, as users may alter them, and at once after an error. */
const MAX_AGE_MS = 5_000

/** The part of an event that may name its table. */
type Naming = Pick<Event, 'source'>

export class TargetTables {
  readonly #context: TaskContext
  readonly #connection: Connection
  readonly #options: Options
  readonly #placeholder: Placeholder
  readonly #warn: Warn
  readonly #sourceFields: readonly string[]
  /** The tables by topic and the `source` fields in their name. Null if a table does not exist. */
  readonly #known = new Map<string, TargetTable | null>()
  #readAtMs = 0
  #version = 0

  constructor(context: TaskContext, connection: Connection, options: Options, warn: Warn) {
    this.#context = context
    this.#connection = connection
    this.#options = options
    this.#placeholder = new Placeholder(options.placeholder)
    this.#warn = warn
    this.#sourceFields = options.nameFormat
      .flatMap(({ text }) => [...text.matchAll(NAME_PLACEHOLDER)])
      .flatMap(([, name = '']) => (name === 'topic' ? [] : name.slice('source.'.length)))
  }

  get areStale(): boolean {
    return this.#context.clock.monotonicMs() - this.#readAtMs > MAX_AGE_MS
  }

  /** This number rises whenever the cache changes. */
  get version(): number {
    return this.#version
  }

  forget(): void {
    this.#known.clear()
    this.#version++
    this.#readAtMs = this.#context.clock.monotonicMs()
  }

  /** Returns the cached table of an event, or undefined if the server must be asked. */
  known(topic: string, event: Naming): TargetTable | null | undefined {
    return this.#known.get(this.#idOf(topic, event))
  }

  /** Resolves to null for a delete or a truncate in a table that has not been created yet. */
  async find(topic: string, event: Event): Promise<TargetTable | null> {
    const { createsTables, keyNames } = this.#options
    let target = this.known(topic, event)
    if (target === undefined) target = await this.#read(topic, event)
    if (target !== null || (createsTables && event.action !== 'write')) return target
    const [name] = this.#namesOf(topic, event)
    if (createsTables) {
      const fields = this.#typedFields(topic, event)
      await createTable(this.#connection, name, event.key, fields, this.#options)
      this.#context.logger.info({ table: qualifyTable(name) }, 'created a table')
      target = await this.#readAgain(topic, event)
      if (target !== null) this.#warnIfUntyped(target, fields, event)
    }
    if (target !== null) return target
    throw new ConnectError(
      `The table ${qualifyTable(name)} for the topic ${shown(topic)} does not exist. Create it, correct ${keyNames.nameFormat}, or set ${keyNames.create}.`,
    )
  }

  /** Throws `DataError` if a copy would keep rows. Returns false if its table must be read. */
  checkSkipped({ topic, value }: SinkRecord, skipped: Skipped): boolean {
    const refusal = this.#options.refusalsOfSkipped[skipped]
    if (refusal === undefined) return true
    const target = this.known(topic, { source: memberOf(value, 'source') })
    if (target) throw new DataError(refusal)
    return target !== undefined
  }

  async readAndCheckSkipped(record: SinkRecord, skipped: Skipped): Promise<void> {
    if (this.checkSkipped(record, skipped)) return
    await this.#read(record.topic, { source: memberOf(record.value, 'source') })
    this.checkSkipped(record, skipped)
  }

  async extend(topic: string, event: Event, target: TargetTable): Promise<TargetTable> {
    const { table } = target
    const columns = newColumnsOf([...event.key, ...this.#typedFields(topic, event)], event, target)
    // Debezium's own events do not tell whether older rows have a value, and mostly they have none.
    const lacking = event.notes && columns.find(({ doubt }) => doubt === 'added')
    if (lacking) {
      const fact = `Older rows of ${table.sql} would lack the value that the source has given them in the new column ${shown(lacking.field.name)}, until a new snapshot.`
      requireTolerated(this.#options, 'added', fact)
    }
    await addColumns(this.#connection, table, columns, this.#options)
    const fields = columns.map(({ field }) => field)
    const names = fields.map(({ name }) => name)
    this.#context.logger.info({ table: table.sql, fields: names }, 'added columns')
    for (const { field, doubt } of columns) if (doubt) this.#warn(table, field.name, doubt)
    this.#warnIfUntyped(target, fields, event)
    return (await this.#readAgain(topic, event)) ?? target
  }

  #warnIfUntyped({ table }: TargetTable, fields: readonly Field[], { isChange }: Event): void {
    for (const { name, schema } of fields) {
      if (isChange && schema === null) this.#warn(table, name, 'untyped')
    }
  }

  /** Returns the fields that get a column. An untyped null gets its initial value's type. */
  #typedFields(topic: string, event: Event): Field[] {
    const { fields, key, notes } = event
    this.#options.checkExcluded(topic, fields)
    return fields
      .filter(
        ({ name }) =>
          this.#options.isWritten(topic, name) || key.some((each) => each.name === name),
      )
      .filter((field) => hasType(field, event))
      .map((field) =>
        field.schema === null
          ? { ...field, value: field.value ?? notes?.initial[field.name] ?? null }
          : field,
      )
  }

  /** Reads a table again, and drops it from the cache for all topics that go to it. */
  #readAgain(topic: string, event: Event): Promise<TargetTable | null> {
    const oid = this.known(topic, event)?.table.oid
    for (const [id, target] of this.#known) {
      if (target?.table.oid === oid) this.#known.delete(id)
    }
    return this.#read(topic, event)
  }

  async #read(topic: string, event: Naming): Promise<TargetTable | null> {
    const [usual, asWritten] = this.#namesOf(topic, event)
    let table = await readTable(this.#connection, usual)
    if (qualifyTable(asWritten) !== qualifyTable(usual)) {
      table ??= await readTable(this.#connection, asWritten)
    }
    const target = table && new TargetTable(table, this.#options, this.#placeholder, this.#warn)
    this.#known.set(this.#idOf(topic, event), target)
    this.#version++
    return target
  }

  #idOf(topic: string, event: Naming): string {
    if (this.#sourceFields.length === 0) return topic
    return JSON.stringify([topic, ...this.#sourceFields.map((name) => this.#source(event, name))])
  }

  /** Returns the table's name, folded and as written. A dot from `source` chooses no schema. */
  #namesOf(topic: string, event: Naming): [usual: TableName, asWritten: TableName] {
    const { nameFormat, splitsTopic, keepsCase, keyNames } = this.#options
    const nameOf = (isFolded: boolean) => {
      const names = nameFormat.flatMap(({ text, isQuoted }) => {
        const name = text.replace(NAME_PLACEHOLDER, (_, what: string) => {
          if (what !== 'topic') return this.#source(event, what.slice('source.'.length))
          return splitsTopic ? topic : topic.replaceAll('.', '_')
        })
        const cased = isFolded && !isQuoted ? foldIdentifier(name) : name
        const isSplit = splitsTopic && !isQuoted && nameFormat.length === 1
        return isSplit && this.#sourceFields.length === 0 ? cased.split('.') : cased
      })
      return tableNameOf(names, keyNames.nameFormat)
    }
    return [nameOf(!keepsCase), nameOf(false)]
  }

  #source({ source }: Naming, name: string): string {
    const value = source && memberOf(source, name)?.value
    if (value instanceof JsonNumber) return value.text
    if (value !== undefined && typeof value !== 'object') return String(value)
    throw new DataError(
      `${this.#options.keyNames.nameFormat} needs source.${name} of Debezium's envelope, which it does not have. Change that key`,
    )
  }
}
