import { errorText } from '../../base/error-text.ts'
import { isObject } from '../../base/json/json.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import { fileText } from '../../config/file-text.ts'
import type { ToolContext } from './context.ts'
import { ToolFailure } from './tool-failure.ts'

export interface PartitionEntry {
  readonly topic: string
  readonly partition: number
  readonly offset: number | undefined
  readonly replicas: readonly number[] | undefined
  readonly logDirs: readonly string[] | undefined
}

/** Returns the list `partitions` of a JSON file for Kafka's tools. Throws `ToolFailure`. */
export function partitionsInFile({ terminal }: ToolContext, path: string): PartitionEntry[] {
  const names = new Set<string>()
  return listInFile(terminal.readFile, path, 'partitions').map((entry) => {
    const { topic, partition, offset, replicas, log_dirs: logDirs } = entry
    if (typeof topic !== 'string' || typeof partition !== 'number') {
      throw new ToolFailure(`${path}: each of "partitions" needs a topic and a partition`)
    }
    const name = partitionKey({ topic, partition })
    if (names.has(name)) throw new ToolFailure(`${path} contains ${name} more than once`)
    names.add(name)
    const brokerIdOf = (id: unknown) => {
      if (/^"?\d+"?$/.test(JSON.stringify(id))) return Number(id)
      throw new ToolFailure(`${path}: ${JSON.stringify(id)} in ${name} is not the id of a broker`)
    }
    return {
      topic,
      partition,
      offset: typeof offset === 'number' ? offset : undefined,
      replicas: Array.isArray(replicas) ? replicas.map(brokerIdOf) : undefined,
      logDirs: Array.isArray(logDirs) ? logDirs.map(String) : undefined,
    }
  })
}

/** Returns the list `topics` of a JSON file for Kafka's tools. Throws `ToolFailure`. */
export function topicsInFile({ terminal }: ToolContext, path: string): string[] {
  return listInFile(terminal.readFile, path, 'topics').map(({ topic }) => {
    if (typeof topic === 'string') return topic
    throw new ToolFailure(`${path}: each of "topics" needs a topic`)
  })
}

function listInFile(
  readFile: (path: string) => Buffer,
  path: string,
  name: string,
): Record<string, unknown>[] {
  let content: unknown
  try {
    content = JSON.parse(fileText(readFile(path)))
  } catch (error) {
    throw new ToolFailure(`${path}: ${errorText(error)}`)
  }
  const list = isObject(content) ? content[name] : undefined
  if (Array.isArray(list) && list.every(isObject)) return list
  throw new ToolFailure(`${path} has no list "${name}"`)
}
