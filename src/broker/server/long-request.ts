import type { ApiName, Requests } from '#protocol'
import type { Clock } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import type { HandlerResult, RequestContext } from '../api/request-context.ts'
import type { ApiEntry } from './api-entries.ts'

/**
 * A request counts as long above the size of the shared read buffer: it may name thousands of
 * items.
 */
const LONG_REQUEST_BYTES = 64 * 1024

/**
 * Ticks to wait so that other requests can be read, handled and answered. A turn of the event loop
 * ends in up to three steps (env/node/clock.ts).
 */
const TICKS_FOR_OTHERS = 4

/**
 * Reports whether a request is so large that it is handled over several turns of the event loop.
 * The next request of its connection has to wait, or it would overtake this one.
 */
export function isLong({ pipelined }: ApiEntry, frameBytes: number): boolean {
  return frameBytes > LONG_REQUEST_BYTES && pipelined !== 'always' && pipelined !== 'behind any'
}

/**
 * Yields to other requests before the handler and before the response is written. With tens of
 * thousands of items, reading the request, handling it and writing the response take about the same
 * time, together tenths of a second. `handled` is called after the synchronous part of the handler;
 * from then on nothing here references the request.
 */
export function handleLong(
  entry: ApiEntry,
  context: RequestContext,
  request: Requests[ApiName],
  clock: Clock,
  handled?: () => void,
): Promise<HandlerResult<ApiName>> {
  const handling = othersFirst(clock).then(() => {
    const startedAtMs = clock.monotonicMs()
    try {
      return entry.handle(context, request)
    } finally {
      context.usage?.worked(clock.monotonicMs() - startedAtMs)
      handled?.()
    }
  })
  return othersBefore(handling, clock)
}

async function othersBefore(
  handling: Promise<HandlerResult<ApiName>>,
  clock: Clock,
): Promise<HandlerResult<ApiName>> {
  const response = await handling
  await othersFirst(clock)
  return response
}

/** Lets other requests run first. It uses no timer, because a test may have stopped the clock. */
async function othersFirst(clock: Clock): Promise<void> {
  for (let tick = 0; tick < TICKS_FOR_OTHERS; tick++) {
    await endOfTurn(clock)
  }
}
