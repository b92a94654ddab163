import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { quoted } from '../data/json-text.ts'
import { memberOf } from '../data/members.ts'
import type { SinkRecord } from '../data/record.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Content } from './content.ts'
import { Lines } from './lines.ts'
import { rowWriter } from './row-writer.ts'
import { addedColumnsOf } from './settings.ts'

/** Returns what begins a file with a line of JSON for each record. */
export function jsonLines(config: Config): (key: string) => Content {
  const lineOf = lineWriter(config)
  const level = Number(config['s3.compression.level'] ?? -1)
  return (key) => {
    const lines = new Lines()
    return {
      get count() {
        return lines.count
      },
      get sizeBytes() {
        return lines.sizeBytes
      },
      isFull: false,
      add(record) {
        lines.add(lineOf(record))
        return true
      },
      async encode() {
        const bytes = Buffer.concat(lines.take())
        return key.endsWith('.gz') ? promisify(gzip)(bytes, { level }) : bytes
      },
    }
  }
}

function lineWriter(config: Config): (record: SinkRecord) => string {
  const write = rowWriter({
    hasNumericDecimals: config['json.decimal.format'] === 'NUMERIC',
    replacesNullWithDefault: false,
  })
  const added = addedColumnsOf(config).map((each) => ({ label: `${quoted(each.name)}:`, ...each }))
  if (added.length === 0) return (record) => write(record.value)
  return (record) => {
    const value = write(record.value)
    const isObject = value.startsWith('{')
    let members = isObject ? value.slice(1, -1) : `"value":${value}`
    for (const { label, name, key, of } of added) {
      if (isObject ? memberOf(record.value, name) !== undefined : name === 'value') {
        throw new DataError(`the value has a field ${quoted(name)}: give ${key} another name`)
      }
      members += `${members === '' ? '' : ','}${label}${write(of(record))}`
    }
    return `{${members}}`
  }
}
