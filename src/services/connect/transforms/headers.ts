import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { listIn } from '../plugins/values.ts'
import { fieldReader } from './field-path.ts'
import { replaceField } from './fields.ts'
import { notNull, type Part, TEXT, type Warn } from './structs.ts'

/** The literal stays text. Kafka guesses a type for it, and so writes `007` as `7`. */
export function insertHeader({ header: key = '', 'value.literal': value = '' }: Config): Transform {
  const header = { key, data: { schema: TEXT, value } }
  return (record) => ({ ...record, headers: [...record.headers, header] })
}

export function dropHeaders(config: Config): Transform {
  const dropped = new Set(listIn(config['headers']))
  return (record) => ({ ...record, headers: record.headers.filter(({ key }) => !dropped.has(key)) })
}

export function headerFrom(config: Config, part: Part, warn: Warn): Transform {
  const { fields = '', operation } = config
  const keys = listIn(config['headers'])
  const readers = listIn(fields).map((name) => fieldReader(name, config, warn))
  const remove = replaceField({ exclude: fields, ...config }, part, warn)
  return (record) => {
    const data = notNull(record[part])
    const added = readers.map((read, index) => ({ key: keys[index] ?? '', data: read(data) }))
    const copied = { ...record, headers: [...record.headers, ...added] }
    return operation === 'move' ? remove(copied) : copied
  }
}
