import { ConfigError } from './config-error.ts'
import { unquote } from './settings.ts'

export interface TopicToCreate {
  readonly name: string
  /** -1 stands for `num.partitions`. */
  readonly partitionCount: number
  readonly configs: readonly { readonly name: string; readonly value: string }[]
}

const TOPIC = /^([^:\s]+)(?::\s*([1-9]\d{0,5})(?::\s*(\d+)(?::\s*([a-z,]*))?)?)?$/

/**
 * Parses KAFKA_CREATE_TOPICS: `name:partitions:replicas:cleanup.policy`, as in the wurstmeister
 * image. The replication factor is ignored: such files were written for clusters of any size.
 */
export function topicsToCreate(text: string, separator: string | undefined): TopicToCreate[] {
  return topicsWithReplicas(text, separator).map(({ replicationFactor: _, ...topic }) => topic)
}

/** Like `topicsToCreate`, with the replication factors. -1 stands for the broker's default. */
export function topicsWithReplicas(text: string, separator: string | undefined) {
  return split(unquote(text), separatorsIn(separator)).map((topic) => {
    const match = TOPIC.exec(topic)
    if (match === null) {
      const reason = `has ${topic}, which is not NAME:PARTITIONS:REPLICAS`
      const source = 'environment variable KAFKA_CREATE_TOPICS'
      throw new ConfigError('KAFKA_CREATE_TOPICS', text, reason, source)
    }
    const [, name = '', partitions, replicas, policy] = match
    return {
      name,
      partitionCount: partitions === undefined ? -1 : Number(partitions),
      replicationFactor: Number(replicas) || -1,
      configs: policy ? [{ name: 'cleanup.policy', value: policy }] : [],
    }
  })
}

/**
 * Returns the characters that separate topics, each on its own as in a shell's IFS. The manual of
 * the wurstmeister image writes a line break as `$$'\n'`, of which Compose leaves one dollar sign.
 */
function separatorsIn(text: string | undefined): string {
  if (text === undefined || text === '') return ','
  const bare = unquote(unquote(text).replace(/^\$+(?=')/, ''))
  return bare.replaceAll('\\n', '\n').replaceAll('\\t', '\t')
}

function split(text: string, separators: string): string[] {
  return [...separators]
    .reduce((parts, separator) => parts.flatMap((part) => part.split(separator)), text.split('\n'))
    .map((part) => part.trim())
    .filter((part) => part !== '')
}
