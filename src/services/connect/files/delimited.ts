/** Writes the formats that put one record after another: JSON Lines and raw values. */
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { quoteJson } from '../data/json-text.ts'
import { memberOf } from '../data/members.ts'
import type { SinkRecord } from '../data/record.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Content } from './content.ts'
import { Lines } from './lines.ts'
import { rowWriter } from './row-writer.ts'
import type { AddedColumn } from './settings.ts'

type Start = (isGzip: boolean) => Content

export function jsonLines(config: Config, added: readonly AddedColumn[]): Start {
  const lineOf = lineWriter(config, added)
  return delimited(config, (record, lines) => {
    const line = lineOf(record)
    return () => lines.add(line)
  })
}

/** `converter` names the converter's key, for the error about a value that is not bytes. */
export function rawValues(config: Config, converter: string): Start {
  const separator = Buffer.from(config['format.bytearray.separator'] ?? '\n')
  return delimited(config, ({ value: { value } }, lines) => {
    if (!Buffer.isBuffer(value)) {
      throw new DataError(
        `ByteArrayFormat writes only bytes: set ${converter} to org.apache.kafka.connect.converters.ByteArrayConverter`,
      )
    }
    return () => {
      lines.addBytes(value)
      lines.addBytes(separator)
    }
  })
}

function delimited(
  config: Config,
  prepare: (record: SinkRecord, lines: Lines) => () => void,
): Start {
  const level = Number(config['s3.compression.level'] ?? -1)
  return (isGzip) => {
    const lines = new Lines()
    return {
      get sizeBytes() {
        return lines.sizeBytes
      },
      isFull: false,
      prepare: (record) => prepare(record, lines),
      async encode() {
        const bytes = Buffer.concat(lines.take())
        return isGzip ? promisify(gzip)(bytes, { level }) : bytes
      },
    }
  }
}

function lineWriter(
  config: Config,
  columns: readonly AddedColumn[],
): (record: SinkRecord) => string {
  const write = rowWriter({
    hasNumericDecimals: config['json.decimal.format'] === 'NUMERIC',
    replacesNullWithDefault: false,
  })
  const added = columns.map((each) => ({ label: `${quoteJson(each.name)}:`, ...each }))
  if (added.length === 0) return (record) => write(record.value)
  return (record) => {
    const value = write(record.value)
    const isObject = value.startsWith('{')
    let members = isObject ? value.slice(1, -1) : `"value":${value}`
    for (const { label, name, key, of } of added) {
      if (isObject ? memberOf(record.value, name) !== undefined : name === 'value') {
        throw new DataError(`the value has a field ${quoteJson(name)}: give ${key} another name`)
      }
      members += `${members === '' ? '' : ','}${label}${write(of(record))}`
    }
    return `{${members}}`
  }
}
