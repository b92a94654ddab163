// The topics of Metadata responses. Clients ask again and again, and all at once when a node fails,
// so each topic is described and encoded once for each change.
import { ErrorCode, keepEncodings, type MetadataResponseDraft } from '#protocol'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import type { ClusterImage, TopicImage } from '../metadata/image.ts'
import { OPERATIONS_NOT_REQUESTED } from './authorized-operations.ts'
import type { RequestContext } from './request-context.ts'
import { partitionState } from './topic-description.ts'

export type TopicDraft = MetadataResponseDraft['topics'][number]

/** Drafts by the state of the brokers, by `viewOf`, and by the state of the topic. */
const drafts = new WeakMap<ClusterImage['brokers'], Map<string, WeakMap<TopicImage, TopicDraft>>>()
/** The copies of a draft by their authorized operations, of which there are few combinations. */
const copies = new WeakMap<TopicDraft, Map<number, TopicDraft>>()

/** Returns everything about a request that the partitions in its response depend on. */
export function viewOf(context: RequestContext): string {
  return `${context.caller.listenerName}/${knowsListenerErrors(context)}`
}

function knowsListenerErrors({ apiVersion }: RequestContext): boolean {
  return apiVersion >= 6
}

/** Returns a function that describes a topic of the current image to the caller. */
export function topicDescriber(context: RequestContext, operations: number) {
  const byView = drafts.getOrInsertComputed(
    context.broker.metadata.current.brokers,
    () => new Map(),
  )
  const known = byView.getOrInsertComputed(viewOf(context), () => new WeakMap())
  return (topic: TopicImage): TopicDraft => {
    const draft = known.getOrInsertComputed(topic, () => keepEncodings(topicDraft(context, topic)))
    return withOperations(draft, operations)
  }
}

function topicDraft(context: RequestContext, topic: TopicImage): TopicDraft {
  const image = context.broker.metadata.current
  return {
    errorCode: ErrorCode.NONE,
    name: topic.name,
    topicId: topic.topicId,
    isInternal: isListedAsInternal(topic.name),
    partitions: topic.partitions.map((partition, index) => {
      const state = partitionState(context, image, partition, index)
      const isUnknown =
        state.errorCode === ErrorCode.LISTENER_NOT_FOUND && !knowsListenerErrors(context)
      return isUnknown ? { ...state, errorCode: ErrorCode.LEADER_NOT_AVAILABLE } : state
    }),
    topicAuthorizedOperations: OPERATIONS_NOT_REQUESTED,
  }
}

/** Returns the topic with these authorized operations (KIP-430). */
export function withOperations(topic: TopicDraft, operations: number): TopicDraft {
  if (topic.topicAuthorizedOperations === operations) return topic
  const known = copies.getOrInsertComputed(topic, () => new Map())
  return known.getOrInsertComputed(operations, () =>
    keepEncodings({ ...topic, topicAuthorizedOperations: operations }),
  )
}
