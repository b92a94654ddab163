import { SNAPSHOT } from '../../../notices/choices.ts'
import { type Notice, noticeOf } from '../../../notices/notice.ts'
import { withRecord } from '../../../notices/shown-record.ts'
import type { Data, StructSchema, Value } from '../../data/schema.ts'
import { NO_DATA } from '../../data/schema.ts'
import { ConnectError } from '../../errors.ts'
import { shortenText } from '../../plugins/values.ts'
import { type Column, nameOf, namesOfColumn, type TableDescription } from './catalog.ts'
import { envelopeOf } from './envelope.ts'
import { HeaderWriter } from './header-writer.ts'
import { isAskedFor, noticeOfLoss, skippedTruncateText, startOfLoss } from './losses.ts'
import { maskFor, maskType } from './masks.ts'
import { recordKeyOf } from './patterns.ts'
import { adviceOf, UNTIL_SNAPSHOT } from './remedies.ts'
import type { Field, Row } from './row.ts'
import { topicOf } from './settings.ts'
import { type ColumnType, textual, UnconvertibleValue } from './types/column-type.ts'
import { defaultOf } from './types/defaults.ts'
import { columnTypeOf, placeholderOf, rootOf, type TypeSettings } from './types/table.ts'

export type { Row }

export interface TableContext {
  readonly settings: TypeSettings
  /** Whether an error may show the columns of a row that are neither masked nor excluded. */
  readonly showsRecords?: boolean | undefined
  /** With the OID of a table, the notice outlasts the task, until that table is sent again. */
  warn(notice: Notice, oid?: number): void
}

const ON_FAILURE = 'event.converting.failure.handling.mode'

const UNLIKELY: Readonly<Record<string, Value>> = {
  int16: -(2 ** 15),
  int32: -(2 ** 31),
  int64: -(2n ** 63n),
  string: '__ottla.truncate',
}

/** Converts the rows of a table, and has its topic and schemas while its columns stay the same. */
export class Table {
  readonly description: TableDescription
  readonly topic: string
  readonly envelope: StructSchema
  /** The indexes in a `Row` of the key's columns. */
  readonly keyIndexes: readonly number[]
  /** The indexes in a `Row` of all columns that events have. */
  readonly usedIndexes: ReadonlySet<number>
  readonly maskedIndexes = new Set<number>()
  /** The columns that match a pattern to truncate, and have neither text nor bytes. */
  readonly untruncatedIndexes = new Set<number>()
  readonly header: HeaderWriter
  readonly keySchema: StructSchema | undefined
  readonly #context: TableContext
  readonly #keyFields: readonly Field[]
  readonly #fields: readonly Field[]
  /** The notices by their texts, since every row may have the same loss. */
  readonly #losses = new Map<string, Notice>()

  constructor(description: TableDescription, context: TableContext) {
    this.description = description
    this.#context = context
    const { settings } = context
    const { columns } = description
    const names = columns.map(({ name }) => name)
    const key = recordKeyOf(settings.keyRules, nameOf(description), names, description.key)
    this.keyIndexes = key.map((name) => names.indexOf(name))
    for (const index of this.keyIndexes) this.#checkKey(columns[index]!, index)
    this.#keyFields = this.keyIndexes.flatMap((index) => this.#fieldOf(columns[index]!, index))
    this.#fields = columns.flatMap((column, index) =>
      !column.isExcluded && settings.columns.has(...namesOfColumn(description, column))
        ? this.#fieldOf(column, index)
        : [],
    )
    if (new Set(this.#fields.map(({ name }) => name)).size < this.#fields.length) {
      throw new ConnectError(
        `Two columns of ${nameOf(description)} get one name from field.name.adjustment.mode. ` +
          'Rename one, or put it into column.exclude.list.',
      )
    }
    this.usedIndexes = new Set([...this.keyIndexes, ...this.#fields.map(({ index }) => index)])
    this.header = new HeaderWriter(this.#fields, this.keyIndexes)
    this.topic = topicOf(settings, description)
    const prefix = settings.adjustsSchemaNames ? forAvro(this.topic, /[^\w.]/g) : this.topic
    const structOf = (suffix: string, all: readonly Field[], isOptional: boolean): StructSchema => {
      const fields = all.map(({ name, schema }) => ({ name, schema }))
      return { type: 'struct', isOptional, name: `${prefix}.${suffix}`, fields }
    }
    const hasKey = this.#keyFields.length > 0
    this.keySchema = hasKey ? structOf('Key', this.#keyFields, false) : undefined
    this.envelope = envelopeOf(`${prefix}.Envelope`, structOf('Value', this.#fields, true))
  }

  keyOf(row: Row): Data {
    const schema = this.keySchema
    return schema === undefined ? NO_DATA : { schema, value: this.keyValuesOf(row) }
  }

  keyValuesOf(row: Row): Value[] {
    return this.#convert(this.#keyFields, row)
  }

  /** Returns a key that no row is likely to have, or compaction would put that row in its place. */
  standInKey(): Data | undefined {
    const schema = this.keySchema
    const value = this.#keyFields.map(
      ({ schema, type }) => (schema.name === undefined && UNLIKELY[schema.type]) || type.zero,
    )
    return schema && { schema, value }
  }

  valuesOf(row: Row): Value[] {
    return this.#convert(this.#fields, row)
  }

  /** Returns a row that is NULL outside this key, and its values. The row's texts are empty. */
  rowOfKey(key: readonly Value[]): [Row, Value[]] {
    const valueAt = (index: number) => key[this.keyIndexes.indexOf(index)] ?? null
    return [
      this.description.columns.map((_, index) => (valueAt(index) === null ? null : '')),
      this.#fields.map(({ index, whenNull }) => valueAt(index) ?? whenNull),
    ]
  }

  warnOfSkippedTruncate(): void {
    const parts = {
      text: skippedTruncateText(this.topic),
      choices: [SNAPSHOT],
      until: UNTIL_SNAPSHOT,
    }
    this.#context.warn(
      noticeOf('stale-rows', { subject: this.topic, ...parts }),
      this.description.oid,
    )
  }

  #convert(fields: readonly Field[], row: Row): Value[] {
    const values = new Array<Value>(fields.length)
    for (let at = 0; at < fields.length; at++) {
      const field = fields[at]!
      const text = row[field.index]
      try {
        if (text === null) values[at] = field.whenNull
        else values[at] = text === undefined ? this.#unchanged(field) : this.#read(field, text, row)
      } catch (error) {
        if (!(error instanceof UnconvertibleValue)) throw error
        values[at] = this.#insteadOf(field, error, row)
      }
    }
    return values
  }

  #read(field: Field, text: string, row: Row): Value {
    const value = field.type.read(text)
    const loss = field.lossOf?.(text)
    if (loss === undefined) return value
    const { settings } = this.#context
    const fact = `${startOfLoss(this.#nameOf(field.index))}${loss}.`
    if (settings.conversionFailureMode === 'fail' && !isAskedFor(settings, loss)) {
      throw this.#refusal(`${fact} To accept that, set ${ON_FAILURE}=warn.`, row)
    }
    field.lossOf = undefined
    this.#warnOfLoss(field.index, fact)
    return value
  }

  #unchanged({ type }: Field): Value {
    const placeholder = placeholderOf(type, this.#context.settings.placeholder)
    if (placeholder !== undefined) return placeholder
    throw new UnconvertibleValue(
      'a large value that updates leave out unless REPLICA IDENTITY is FULL',
    )
  }

  #insteadOf({ index, schema, type }: Field, { message }: UnconvertibleValue, row: Row): Value {
    const { conversionFailureMode } = this.#context.settings
    const fact = `The column ${this.#nameOf(index)} has ${message}.`
    const standIn = schema.isOptional ? 'null' : 'zero or an empty value'
    const canStandIn = schema.isOptional || row[index] === undefined
    if (conversionFailureMode === 'fail' || !canStandIn) {
      const other = canStandIn ? ` To send ${standIn} for such values, set ${ON_FAILURE}=warn.` : ''
      const exclude = 'To go on without the column, put it into column.exclude.list.'
      throw this.#refusal(`${fact}${other} ${exclude}`, row)
    }
    if (conversionFailureMode === 'warn' || !schema.isOptional) {
      this.#warnOfLoss(index, `${fact} Events have ${standIn} in its place.`)
    }
    return schema.isOptional ? null : type.zero
  }

  /** Returns the error for a row. Its key comes first, since the end of a long row is cut. */
  #refusal(message: string, row: Row): ConnectError {
    const members = [...this.usedIndexes]
      .filter((index) => !this.maskedIndexes.has(index) && row[index] !== undefined)
      .map((index) => {
        const text = row[index] ?? null
        return `${this.description.columns[index]?.name}=${text === null ? 'NULL' : shortenText(text)}`
      })
    const shown = this.#context.showsRecords ? members.join(', ') : undefined
    return new ConnectError(withRecord(message, shown))
  }

  #fieldOf(column: Column, index: number): Field[] {
    const { settings } = this.#context
    // A key column of an unknown type is sent as text, or different rows would share a key.
    const clear =
      columnTypeOf(column.type, column.modifier, settings) ??
      (this.keyIndexes.includes(index) ? textual() : undefined)
    if (clear === undefined) {
      if (!settings.refusesUnknownTypes) return []
      throw new ConnectError(
        `Events have no schema for the type ${column.type.name} of the column ${this.#nameOf(index)}. ` +
          'To send such columns, set include.unknown.datatypes=true. To leave ' +
          'them out, set it to false.',
      )
    }
    const type = this.#masked(clear, column, index)
    const isOptional = type.schema.isOptional || !column.isRequired
    const defaultValue = defaultOf(column, column.defaultExpression, type)
    return [
      {
        name: settings.adjustsFieldNames ? forAvro(column.name, /\W/g) : column.name,
        schema: { ...type.schema, isOptional, defaultValue },
        column,
        index,
        type,
        lossOf: type.lossOf,
        whenNull: type.forNull ?? (isOptional ? null : (defaultValue ?? type.zero)),
      },
    ]
  }

  /** Throws if record keys would show an excluded column that `message.key.columns` does not name. */
  #checkKey(column: Column, index: number): void {
    const { columns, keyRules } = this.#context.settings
    const name = this.#nameOf(index)
    if (!columns.excludes(...namesOfColumn(this.description, column))) return
    if (keyRules.some(({ pattern }) => pattern.matches(name))) return
    const table = nameOf(this.description)
    throw new ConnectError(
      `The excluded column ${name} is part of the key, which would show it. Choose another key ` +
        `with message.key.columns. To keep it in keys, set message.key.columns=${table}:${this.description.key.join()}`,
    )
  }

  #masked(clear: ColumnType, column: Column, index: number): ColumnType {
    const { masks, placeholder } = this.#context.settings
    const mask = maskFor(masks, namesOfColumn(this.description, column))
    if (mask === undefined) return clear
    const {
      type: { name },
      modifier,
    } = rootOf(column.type, column.modifier)
    const maxLength = /^(var|bp)char$/.test(name) && modifier > 0 ? modifier - 4 : Infinity
    const whole = { ...clear, unchanged: placeholderOf(clear, placeholder) }
    const type = maskType(whole, mask, maxLength)
    if (type === whole) return clear
    const subject = `The column ${this.#nameOf(index)}`
    if (type === undefined) {
      if (mask.kind !== 'truncate' || column.hadText) {
        throw new ConnectError(`${subject} has no text to mask. Put it into column.exclude.list.`)
      }
      const text = `${subject} is not truncated, as it has neither text nor bytes.`
      this.#context.warn(adviceOf(this.#nameOf(index), text))
      this.untruncatedIndexes.add(index)
      return clear
    }
    // A key is not masked: it would not tell rows apart, and snapshot offsets would show it.
    if (this.keyIndexes.includes(index) || this.description.key.includes(column.name)) {
      throw new ConnectError(
        `${subject} is part of a key, which would show it. Take it out of column.mask and ` +
          'column.truncate, or give the table another key.',
      )
    }
    this.maskedIndexes.add(index)
    return type
  }

  #warnOfLoss(index: number, text: string): void {
    const { settings, warn } = this.#context
    const notice = this.#losses.getOrInsertComputed(text, () =>
      noticeOfLoss(settings, nameOf(this.description), this.#nameOf(index), text),
    )
    warn(notice, this.description.oid)
  }

  #nameOf(index: number): string {
    return `${nameOf(this.description)}.${this.description.columns[index]?.name}`
  }
}

function forAvro(name: string, invalid: RegExp): string {
  return name.replace(invalid, '_').replace(/^\d/, '_$&').replace(/^\./, '_')
}
