import { ErrorCode, KafkaError } from '#protocol'
import { type AppendResult, refused } from '../log/append-result.ts'
import type { MirroredTopicImage } from '../metadata/image.ts'

interface MaybeMirrored {
  readonly index: number
  readonly mirrored: (() => MirroredTopicImage | undefined) | undefined
}

/** Producers retry it. */
const notYet = refused(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'a mirror is starting or stopping')

/** Returns why only its mirror may write to the partition, or undefined if clients may. */
export function refusalOfMirror({ index, mirrored }: MaybeMirrored): AppendResult | undefined {
  const topic = mirrored?.()
  if (topic === undefined) return undefined
  const { state, mirrorName, confirmedPartitions } = topic
  if (state === 'checking') return notYet
  if (state === 'stopping') return confirmedPartitions.includes(index) ? undefined : notYet
  const reason = `the topic is a read-only copy until its mirror is stopped: ottla mirror stop ${mirrorName}`
  return refused(ErrorCode.POLICY_VIOLATION, reason)
}

/**
 * Reports whether a transaction of this cluster ends with a marker in the partition. One whose
 * records a copy has refused does not: the marker would take an offset of the source. Throws if it
 * has to be sent again.
 */
export function takesMarkers(partition: MaybeMirrored): boolean {
  const refusal = refusalOfMirror(partition)
  if (refusal === notYet) throw new KafkaError(notYet.errorCode)
  return refusal === undefined
}
