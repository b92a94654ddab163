/** Turns events into changes of one table. */

import { memberOf } from '../../data/members.ts'
import type { Data } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import type { Event } from './events.ts'
import type { Field } from './fields.ts'
import { folded, shown } from './names.ts'
import type { Options } from './options.ts'
import type { Column, Row, Table } from './table.ts'
import { Encoder } from './values/encoder.ts'
import type { Placeholder } from './values/placeholder.ts'

export interface Change {
  /** A patch is an upsert that lacks TOAST values, so its row must exist. */
  readonly kind: 'insert' | 'upsert' | 'update' | 'patch' | 'delete' | 'truncate'
  readonly table: Table
  /** In the order of the table. The same object for the same columns. */
  readonly key: readonly Column[]
  readonly row: Row
  /** Of a delete: the key that the row gets instead, unless another row has it. */
  readonly newKey?: Row | undefined
}

export class MissingColumn extends DataError {}

export const FULL_IDENTITY = "Set REPLICA IDENTITY FULL on the source's table"

export class TargetTable {
  readonly table: Table
  readonly #options: Options
  readonly #placeholder: Placeholder
  readonly #encoders: ReadonlyMap<string, Encoder>
  #lastKey: readonly Column[]

  constructor(table: Table, options: Options, placeholder: Placeholder) {
    this.table = table
    this.#options = options
    this.#placeholder = placeholder
    this.#encoders = new Map(
      table.columns.map((column) => [column.name, new Encoder(column, options.hasSourceTypes)]),
    )
    this.#lastKey = table.primaryKey
  }

  encoderOf(field: string): Encoder | undefined {
    const exact = this.#encoders.get(field)
    return exact ?? (this.#options.keepsCase ? undefined : this.#encoders.get(folded(field)))
  }

  /** Throws `DataError`. */
  changeOf(event: Event, topic: string, newKey: Data | undefined): Change {
    const { table } = this
    const row: Row = new Array(table.columns.length)
    const key = this.#keyOf(row, event)
    if (event.action === 'truncate') return { kind: 'truncate', table, key, row }
    if (event.action === 'delete') {
      return { kind: 'delete', table, key, row, newKey: newKey && this.#moved(event, key, newKey) }
    }
    const unavailable = this.#putFields(row, event, key, topic)
    const { insertMode } = this.#options
    if (unavailable === undefined) return { kind: insertMode, table, key, row }
    if (insertMode !== 'insert') {
      return { kind: insertMode === 'upsert' ? 'patch' : 'update', table, key, row }
    }
    throw new DataError(
      `the source did not send the unchanged value of the column ${shown(unavailable.name)}. ${FULL_IDENTITY}, or use insert.mode=upsert`,
    )
  }

  #keyOf(row: Row, { key, source, action }: Event): readonly Column[] {
    if (action !== 'delete' || source !== undefined) {
      return this.#putKey(row, key, source !== undefined)
    }
    // A tombstone does not say whether its key is in Debezium's form, such as a date in days.
    const { hasSourceTypes } = this.#options
    try {
      return this.#putKey(row, key, hasSourceTypes)
    } catch (error) {
      if (!(error instanceof DataError) || hasSourceTypes) throw error
      return this.#putKey(row.fill(undefined), key, true)
    }
  }

  #putKey(row: Row, fields: readonly Field[], isDebezium: boolean): readonly Column[] {
    for (const field of fields) {
      const encoder = this.#required(field)
      if (this.#placeholder.is(field.value)) {
        throw new DataError(`the source did not send ${shown(field.name)}. ${FULL_IDENTITY}`)
      }
      this.#put(row, encoder, field, isDebezium)
    }
    const last = this.#lastKey
    if (last.length !== fields.length || last.some(({ index }) => row[index] === undefined)) {
      this.#lastKey = this.table.columns.filter(({ index }) => row[index] !== undefined)
    }
    return this.#lastKey
  }

  /** Returns a column whose value is the placeholder. */
  #putFields(row: Row, event: Event, key: readonly Column[], topic: string): Column | undefined {
    let unavailable: Column | undefined
    const { isWritten } = this.#options
    let isEmpty = key.length === 0
    for (const field of event.fields) {
      if (!isWritten(topic, field.name)) continue
      const isUntyped = field.schema === null && field.value === null
      const encoder = isUntyped ? this.encoderOf(field.name) : this.#required(field)
      if (encoder === undefined || encoder.column.isGenerated) continue
      if (key.includes(encoder.column) && event.key.some(({ name }) => name === field.name))
        continue
      if (!event.isSnapshot && this.#placeholder.is(field.value)) unavailable = encoder.column
      else this.#put(row, encoder, field, event.source !== undefined)
      isEmpty = false
    }
    if (isEmpty) throw new DataError('it has no field to write. Correct the record')
    return unavailable
  }

  #put(row: Row, encoder: Encoder, field: Field, isDebezium: boolean): void {
    const { index, name, declared } = encoder.column
    if (row[index] !== undefined) {
      throw new DataError(
        `two of its fields belong to the column ${shown(name)}. Quote identifiers, so that capital letters count, or leave one out with ${this.#options.keyNames.leaveOut}`,
      )
    }
    try {
      row[index] = encoder.encode(field, isDebezium)
    } catch (error) {
      if (!(error instanceof DataError)) throw error
      throw new DataError(
        `column ${shown(name)} (${declared}): ${error.message}. Change the column's type, or correct the record`,
      )
    }
  }

  #required({ name }: Field): Encoder {
    const encoder = this.encoderOf(name)
    if (encoder !== undefined) return encoder
    const { extend, leaveOut } = this.#options.keyNames
    throw new MissingColumn(
      `the table has no column ${shown(name)}. Add it, set ${extend}, or leave the field out with ${leaveOut}`,
    )
  }

  /** Undefined if the row cannot move. It is deleted then, and its successor is checked as usual. */
  #moved(event: Event, key: readonly Column[], newKey: Data): Row | undefined {
    const isFixed = key.some((column) => column.isAlwaysIdentity || column.isGenerated)
    if (isFixed || this.#options.insertMode !== 'upsert') return undefined
    const row: Row = new Array(this.table.columns.length)
    try {
      for (const { name } of event.key) {
        const data = memberOf(newKey, name)
        if (data === undefined || data.value === null) return undefined
        const field = { name, ...data }
        this.#put(row, this.#required(field), field, true)
      }
      return row
    } catch (error) {
      if (error instanceof DataError) return undefined
      throw error
    }
  }
}
