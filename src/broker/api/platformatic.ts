import { METADATA_OF_KAFKAJS } from './kafkajs/is-kafkajs.ts'
import type { Caller } from './request-context.ts'

/**
 * Reports whether a Metadata request comes from @platformatic/kafka. Like kafkajs, that asks for
 * versions only on its first connection.
 */
export function isPlatformatic(
  caller: Pick<Caller, 'software' | 'apiVersionsVersion'>,
  metadataVersion: number,
): boolean {
  if (caller.apiVersionsVersion === undefined) return metadataVersion > METADATA_OF_KAFKAJS
  return caller.software?.name === 'platformatic-kafka'
}
