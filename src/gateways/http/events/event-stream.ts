import { didYouMean } from '../../../base/nearest.ts'
import type { HttpRequest, HttpResponse } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { TooManyLogins } from '../../../security/sasl/exchange.ts'
import { refuse } from '../parameters.ts'
import type { Caller } from './caller.ts'
import { logInCaller } from './caller.ts'
import { ConnectionWriter } from './connection-writer.ts'
import { failure, streamText } from './events.ts'
import type { Hub } from './hub.ts'
import { OPTION_NAMES, type OptionSource, parseOptions } from './options.ts'

/** `x-accel-buffering` keeps nginx from holding events back. */
const HEADERS = { 'content-type': 'text/event-stream; charset=utf-8', 'x-accel-buffering': 'no' }
const COMMENT = [Buffer.from(':\n\n')]
/** A client reconnects after one to two times this, so that a crowd does not come back at once. */
const RETRY_MS = 1_000
const ID_PARAMETERS = ['lastEventId', 'Last-Event-ID', 'last-event-id']
const KNOWN_PARAMETERS = [...OPTION_NAMES, ...ID_PARAMETERS, 'authorization']
const MAX_CHECKED_NAMES = 16
const MAX_CHECKED_LENGTH = 16

/** Serves `GET /v1/topics/T/events`. */
export async function eventStream(
  hub: Hub,
  request: HttpRequest,
  topic: string,
): Promise<HttpResponse> {
  try {
    const caller = await logInCaller(hub.gateway.security, request)
    return await subscribe(hub, request, caller, topic)
  } catch (thrown) {
    const error = thrown instanceof TooManyLogins ? new HttpError(503, thrown.message) : thrown
    const isTemporary = error instanceof HttpError && [429, 503].includes(error.status)
    if (!isTemporary || !isReconnecting(request)) throw thrown
    // After any other status, an EventSource gives up for good.
    const body = `retry: ${retryMs(hub) * 3}\n${streamText(failure(error))}`
    return { status: 200, headers: HEADERS, body }
  }
}

async function subscribe(
  hub: Hub,
  request: HttpRequest,
  caller: Caller,
  topic: string,
): Promise<HttpResponse> {
  checkSpelling(request.query)
  checkEncoding(request)
  const options = parseOptions(topic, optionsOf(request))
  const writer = new ConnectionWriter(hub)
  const free = hub.subscriberLimit.take(caller)
  const destination = { caller, writer, name: undefined, failed: () => writer.end() }
  const subscriber = hub.subscriber(options, destination)
  const stopTicks = hub.onTick(() => {
    subscriber.tick()
    if (!writer.isBusy) writer.write(COMMENT)
  })
  request.onClose(() => {
    writer.closed()
    subscriber.close()
    stopTicks()
    free()
  })
  await subscriber.open()
  const stream: HttpResponse['stream'] = (opened) => {
    writer.open(opened)
    writer.write([Buffer.from(`retry: ${retryMs(hub)}\n`)])
    // The first id follows the headers at once, whatever else waits for its turn.
    subscriber.run()
    return writer
  }
  return { status: 200, headers: HEADERS, body: '', stream }
}

/** Refuses near misses of known options. Other parameters pass, since proxies add their own. */
function checkSpelling(query: URLSearchParams): void {
  for (const name of [...query.keys()].slice(0, MAX_CHECKED_NAMES)) {
    if (name.length > MAX_CHECKED_LENGTH || KNOWN_PARAMETERS.includes(name)) continue
    const hint = didYouMean(name, KNOWN_PARAMETERS)
    if (hint !== '') throw new HttpError(400, `there is no option ${JSON.stringify(name)}${hint}`)
  }
}

/** Refuses options that are not UTF-8. Such bytes have become U+FFFD, and would match nothing. */
function checkEncoding({ query, search = '' }: HttpRequest): void {
  // A key may really contain U+FFFD.
  if (/%EF%BF%BD/i.test(search)) return
  for (const name of ['key', 'filter', 'fields']) {
    if (query.getAll(name).some((value) => value.includes('\ufffd'))) {
      refuse(name, 'is not valid UTF-8; encode ü as %C3%BC')
    }
  }
}

/**
 * Reads options from the query. The header Last-Event-ID has priority, as the URL's id is older.
 */
function optionsOf(request: HttpRequest): OptionSource {
  const { query } = request
  return (name) => {
    if (name !== 'lastEventId') return query.getAll(name)
    const header = request.header('last-event-id')
    return header ? [header] : ID_PARAMETERS.flatMap((each) => query.getAll(each))
  }
}

function isReconnecting(request: HttpRequest): boolean {
  const isEventSource = request.header('accept') === 'text/event-stream'
  return isEventSource && request.header('last-event-id') !== undefined
}

function retryMs({ client }: Hub): number {
  return RETRY_MS + client.world.random.below(RETRY_MS)
}
