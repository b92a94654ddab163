import { ErrorCode, KafkaError } from '#protocol'
import type { MetadataImage } from '../metadata/metadata-image.ts'

/** The topic names by their lower-case form, built only where a file system ignores case. */
const namesByLowerCase = new WeakMap<object, ReadonlyMap<string, string>>()

/** Returns the topic whose name equals `name` if case is ignored. */
export function topicInAnyCase({ topicsByName }: MetadataImage, name: string): string | undefined {
  const index = () => new Map([...topicsByName.keys()].map((each) => [each.toLowerCase(), each]))
  return namesByLowerCase.getOrInsertComputed(topicsByName, index).get(name.toLowerCase())
}

export function caseClashWith(other: string): KafkaError {
  return new KafkaError(
    ErrorCode.INVALID_TOPIC_EXCEPTION,
    `the name differs only in case from that of the topic ${other}, and the broker's file system ignores case`,
  )
}
