import { ErrorCode, KafkaError } from '#protocol'
import { type AppendResult, refuseAppend } from '../../log/writing/append-result.ts'
import type { MirroredTopicImage } from '../../metadata/image.ts'

interface MaybeMirrored {
  readonly index: number
  readonly mirrored: (() => MirroredTopicImage | undefined) | undefined
}

/** The refusal while a mirror starts or stops, with an error that producers retry. */
const notYet = refuseAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'a mirror is starting or stopping')

/** Returns why only its mirror may write to the partition, or undefined if clients may. */
export function refusalOfMirror({ index, mirrored }: MaybeMirrored): AppendResult | undefined {
  const topic = mirrored?.()
  if (topic === undefined) return undefined
  const { state, mirrorName, confirmedPartitions } = topic
  if (state === 'checking') return notYet
  if (state === 'stopping') return confirmedPartitions.includes(index) ? undefined : notYet
  const reason = `the topic is a read-only copy until its mirror ${mirrorName} is stopped, which ends the copying for good; see docs/operating/mirror.md`
  return refuseAppend(ErrorCode.POLICY_VIOLATION, reason)
}

/**
 * Reports whether transactions of this cluster write markers to the partition. A mirrored copy
 * takes none, because a marker would use up an offset of the source. Throws while the mirror starts
 * or stops, so that the marker is sent again.
 */
export function takesMarkers(partition: MaybeMirrored): boolean {
  const refusal = refusalOfMirror(partition)
  if (refusal === notYet) throw new KafkaError(notYet.errorCode)
  return refusal === undefined
}
