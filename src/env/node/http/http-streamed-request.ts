import type { IncomingMessage, Server } from 'node:http'
import { Duplex } from 'node:stream'
import timers from 'node:timers'
import type { HttpLimits } from '../../env.ts'

/** The timer functions are captured here, because test frameworks may replace them later. */
const { clearInterval, setInterval, setTimeout } = timers
const CHECKS_PER_IDLE_TIME = 4

/** The latest streamed request of a connection. */
const streamed = new WeakMap<object, IncomingMessage>()

/**
 * Exempts streamed requests from Node's `requestTimeout`, by swallowing their `clientError` event.
 * A listener for that event would take over Node's responses to all other errors too.
 */
export function exemptStreams(server: Server): void {
  const emit = server.emit.bind(server)
  server.emit = (event: string, ...values: unknown[]) =>
    (event === 'clientError' && isTimeoutOfStream(values)) || emit(event, ...values)
}

function isTimeoutOfStream([error, socket]: readonly unknown[]): boolean {
  const isTimeout =
    error instanceof Error && 'code' in error && error.code === 'ERR_HTTP_REQUEST_TIMEOUT'
  return isTimeout && socket instanceof Duplex && streamed.get(socket)?.complete === false
}

/** Replaces the time limit of a request with one on its silence, until its response is `sent`. */
export async function receiveStream(
  incoming: IncomingMessage,
  { receiveIdleMs, receiveTimeoutMs }: HttpLimits,
  sent: Promise<void>,
): Promise<void> {
  const { socket } = incoming
  streamed.set(socket, incoming)
  let { bytesRead } = socket
  let silentChecks = 0
  const checks = setInterval(() => {
    // A client whose bytes wait here unread is not silent: it is held back by flow control.
    const isSilent = socket.bytesRead === bytesRead && incoming.readableLength === 0
    silentChecks = isSilent && !incoming.complete ? silentChecks + 1 : 0
    bytesRead = socket.bytesRead
    if (silentChecks === CHECKS_PER_IDLE_TIME) socket.destroy()
  }, receiveIdleMs / CHECKS_PER_IDLE_TIME)
  try {
    await sent
  } finally {
    clearInterval(checks)
    const closeIfIncomplete = () => incoming.complete || socket.destroy()
    if (!incoming.complete) setTimeout(closeIfIncomplete, receiveTimeoutMs).unref()
  }
}
