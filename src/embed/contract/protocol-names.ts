// The build expands these types to lists of names, so that the published types import nothing.
import type { ErrorCode, ApiName as ProtocolApi } from '#protocol'

/** An API as Kafka's protocol names it: 'Produce', 'Fetch', 'OffsetCommit', … */
export type ApiName = ProtocolApi
/** An error as Kafka's protocol names it, such as 'NOT_LEADER_OR_FOLLOWER'. */
export type ErrorName = keyof typeof ErrorCode
