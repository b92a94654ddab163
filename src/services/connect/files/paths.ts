/** The names of objects, as Confluent's sink gives them. */

import type { SinkRecord } from '../data/record.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import { TOPIC_NAME } from '../plugins/names.ts'
import { extensionOf } from './settings.ts'

export function isInsideFolder(path: string): boolean {
  return path.length <= 500 && !/(^|\/)\.|[\\\p{Cc}]/u.test(path)
}

/** Without empty parts. */
export function joined(...paths: readonly string[]): string {
  return paths.flatMap((path) => path.split('/').filter((part) => part !== '')).join('/')
}

/**
 * The key of the file that begins with this record. Its name has the topic that was read, so that
 * topics which a transform has merged do not overwrite each other's files.
 */
export function keyOf(config: Config, { topic, origin }: SinkRecord, folder: string): string {
  if (!TOPIC_NAME.pattern.test(topic)) {
    throw new DataError(
      `a transform has made ${JSON.stringify(topic.slice(0, 250))} the topic, whose name may have only letters, digits, ".", "_" and "-"`,
    )
  }
  const width = Number(config['filename.offset.zero.pad.width'] ?? 10)
  const parts = [origin.topic, origin.partition, String(origin.offset).padStart(width, '0')]
  const name = parts.join(config['file.delim'] ?? '+') + extensionOf(config)
  return joined(config['topics.dir'] ?? '', topic, folder, name)
}
