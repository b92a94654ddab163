/** Names the objects in the store as Confluent's sink does. */

import type { SinkRecord } from '../data/record.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import { TOPIC_NAME } from '../plugins/names.ts'
import type { PlannedObject } from './plan.ts'
import { formatOf, partsOf } from './settings.ts'

/** S3 limits an object's key to this length. */
const MAX_KEY_BYTES = 1_024

export function isInsideFolder(path: string): boolean {
  return path.length <= 500 && !/(^|\/)\.|[\\\p{Cc}]/u.test(path)
}

/** Joins paths with slashes, and leaves out empty segments. */
export function joinPaths(...paths: readonly string[]): string {
  return paths.flatMap((path) => path.split('/').filter((part) => part !== '')).join('/')
}

/**
 * Returns the objects of the file that begins with this record. Their names have the original
 * topic, so that topics which a transform has merged do not overwrite each other's files.
 */
export function objectsOf(
  config: Config,
  { topic, origin, value }: SinkRecord,
  folder: string,
): PlannedObject[] {
  if (!TOPIC_NAME.pattern.test(topic)) {
    throw new DataError(
      `a transform has made ${JSON.stringify(topic.slice(0, 250))} the topic, whose name may have only letters, digits, ".", "_" and "-"`,
    )
  }
  const width = Number(config['filename.offset.zero.pad.width'] ?? 10)
  const words = [origin.topic, origin.partition, String(origin.offset).padStart(width, '0')]
  const name = words.join(config['file.delim'] ?? '+')
  const path = joinPaths(config['topics.dir'] ?? '', topic, folder, name)
  const parts = partsOf(config).filter((part) => part !== 'values' || value.value !== null)
  return parts.map((part) => {
    const [format, extension] = formatOf(config, part)
    const key = `${path}${part === 'values' ? '' : `.${part}`}${extension}`
    if (Buffer.byteLength(key) <= MAX_KEY_BYTES) return { key, part, format }
    throw new DataError(`the path of its file would have more than ${MAX_KEY_BYTES} bytes`)
  })
}
