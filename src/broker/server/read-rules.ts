import type { FrameMemory } from '../../wire/frame-memory.ts'

/**
 * Bytes read ahead while a request waits. Reading on lets the broker notice a client that
 * disconnects while its Fetch waits, even if the client has already sent the next request.
 */
const MAX_WAITING_BYTES = 64 * 1024
/** The largest request that is read while memory is exhausted, without waiting in line. */
const MAX_SHORT_BYTES = 64 * 1024

export type Reading = 'reads' | 'waits' | 'waits for memory'

/** What decides whether a connection is read. */
export interface ConnectionState {
  /** A finishing connection starts no more requests, and an ended one is not read either. */
  readonly phase: 'open' | 'finishing' | 'ended'
  /** True while a quota forbids the connection to start requests. */
  readonly isThrottled: boolean
  /** True if the client has left too many bytes of responses unread. */
  readonly responsesPileUp: boolean
  /** True if a complete frame has arrived that may not start yet. */
  readonly isFrameWaiting: boolean
  /** True if that frame only waits for its turn, or for checks of earlier batches. */
  readonly waitsBriefly: boolean
  /** The bytes of that frame, and of all behind it. */
  readonly waitingBytes: number
  readonly hasRequestInProgress: boolean
  readonly isReceivingFrame: boolean
  /** The length of the incomplete frame, or 0 if it has no buffer of its own. */
  readonly frameBytes: number
  /** True if the next bytes of the incomplete frame need no further memory. */
  readonly hasRoom: boolean
  /** True if it is this frame's turn to exceed the memory for requests. */
  readonly isFirstInLine: boolean
  /** True if the incomplete request is a Produce. Between requests, the latest one counts. */
  readonly isProducing: boolean
  /** True if the client is another node of the cluster. */
  readonly isOfNode: boolean
}

/** Decides whether a connection is read. docs/internals/produce-and-fetch.md gives the reasons. */
export function readingOf(
  connection: ConnectionState,
  memory: Pick<FrameMemory, 'isExhausted' | 'isOverdrawn'>,
): Reading {
  if (connection.phase !== 'open') return connection.phase === 'finishing' ? 'reads' : 'waits'
  const hasBytes = connection.isFrameWaiting || connection.isReceivingFrame
  if ((connection.isThrottled && hasBytes) || connection.responsesPileUp) return 'waits'
  if (connection.isFrameWaiting) {
    if (connection.waitsBriefly || connection.waitingBytes >= MAX_WAITING_BYTES) return 'waits'
  }
  if (!memory.isExhausted || connection.hasRoom || connection.isFirstInLine) return 'reads'
  if (!connection.isProducing && connection.isOfNode) return 'reads'
  const isBusy = connection.hasRequestInProgress || connection.isFrameWaiting
  if (isBusy || connection.frameBytes > MAX_SHORT_BYTES) return 'waits for memory'
  return connection.isProducing && memory.isOverdrawn ? 'waits for memory' : 'reads'
}
