import { ErrorCode, errorName, isRetriable } from '#protocol'
import { NetworkError } from '../env/env.ts'

/** An error code in a broker's response. The message is the broker's own if it sent one. */
export class BrokerError extends Error {
  override readonly name: string = 'BrokerError'
  readonly code: number

  constructor(code: number, message?: string | null) {
    super(message || REASONS.get(code) || `the broker answered ${errorName(code)}`)
    this.code = code
  }

  get isRetriable(): boolean {
    return isRetriable(this.code) && !STAYS.has(this.code)
  }
}

/**
 * Messages of Java's client for errors that brokers usually send without one. Scripts may search
 * for them.
 */
const REASONS: ReadonlyMap<number, string> = new Map([
  [ErrorCode.INVALID_GROUP_ID, 'The group id is invalid.'],
  [ErrorCode.GROUP_ID_NOT_FOUND, 'The group id does not exist.'],
  [ErrorCode.GROUP_AUTHORIZATION_FAILED, 'Group authorization failed.'],
  [ErrorCode.NON_EMPTY_GROUP, 'The group is not empty.'],
  [
    ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
    'Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.',
  ],
])

const STORAGE_IS_AWAY =
  'the broker answered KAFKA_STORAGE_ERROR: its disk or its bucket fails, and its log says why'

/**
 * Errors that this client does not retry, although Kafka declares them retriable for clients that
 * look up what they have just created.
 */
const STAYS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE,
  ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE,
  ErrorCode.ELECTION_NOT_NEEDED,
])

/**
 * Returns the error of a partition leader. UNKNOWN_TOPIC_OR_PARTITION becomes retriable, since a
 * new leader may not have received the metadata yet.
 */
export function errorOfLeader(errorCode: number, message?: string | null): BrokerError {
  if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR) message ||= STORAGE_IS_AWAY
  const isNew = errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return new BrokerError(isNew ? ErrorCode.NOT_LEADER_OR_FOLLOWER : errorCode, message)
}

export function hasCode(error: unknown, ...codes: readonly number[]): boolean {
  return error instanceof BrokerError && codes.includes(error.code)
}

interface Response {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

export function errorIn({ errorCode, errorMessage }: Response): BrokerError | undefined {
  return errorCode === ErrorCode.NONE ? undefined : new BrokerError(errorCode, errorMessage)
}

/** Throws a `BrokerError` if the response contains an error. */
export function throwIfError(response: Response): void {
  const brokerError = errorIn(response)
  if (brokerError !== undefined) throw brokerError
}

/**
 * Returns an empty list in place of a broker's or the network's error. A list of groups is useful
 * even without their lag, most of all while a node is down.
 */
export async function ifAvailable<Item>(reading: Promise<Item[]>): Promise<Item[]> {
  try {
    return await reading
  } catch (error) {
    if (error instanceof BrokerError || error instanceof NetworkError) return []
    throw error
  }
}
