import type { Env, HttpRequest, Timer } from '../../env/env.ts'
import { logLimit } from '../../env/log-limit.ts'
import { HttpError } from '../../http/http-error.ts'
import { clientName, type EndUser, type ListenerSecurity } from '../../http/listener-security.ts'
import { Shares } from '../../http/shares.ts'
import { TooManyLogins } from '../../security/sasl/exchange.ts'
import type { Call } from './methods.ts'
import { type Code, StatusError, statusOf } from './status.ts'

/** The most calls in progress, and also the most streams. One client may have half of each. */
export const MAX_CALLS = 20_000

/** Maps the status of an `HttpError` from the shared HTTP layer to a gRPC code. */
const OF_HTTP_STATUS: ReadonlyMap<number, Code> = new Map([
  [400, 'INVALID_ARGUMENT'],
  [403, 'PERMISSION_DENIED'],
  [404, 'NOT_FOUND'],
  [405, 'NOT_FOUND'],
  [413, 'INVALID_ARGUMENT'],
  [415, 'INVALID_ARGUMENT'],
  [421, 'PERMISSION_DENIED'],
  [503, 'UNAVAILABLE'],
])

/** Admits the calls of gRPC and REST. */
export class Calls {
  readonly #env: Pick<Env, 'clock' | 'logger'>
  readonly #security: ListenerSecurity
  readonly #mayLog: () => boolean
  /** Streams have their own limit, so that a client with too many can still acknowledge. */
  readonly #shares = { calls: new Shares(MAX_CALLS), streams: new Shares(MAX_CALLS) }

  /** `env.clock` must follow the machine's time, as the callers' deadlines do. */
  constructor(env: Pick<Env, 'clock' | 'logger'>, security: ListenerSecurity) {
    this.#env = env
    this.#security = security
    this.#mayLog = logLimit(env.clock)
  }

  /** Logs the caller in, and admits the call. The result needs a call of `end`. */
  async begin(
    request: HttpRequest,
    timeoutMs = Number.POSITIVE_INFINITY,
    kind: 'calls' | 'streams' = 'calls',
  ): Promise<OpenCall> {
    const { clock, logger } = this.#env
    const deadlineMs = clock.monotonicMs() + timeoutMs
    const { certificate, remoteAddress } = request
    const authorization = request.header('authorization')
    const user = await this.#security.logIn({ authorization, certificate, remoteAddress })
    if (user === undefined) {
      const expected = 'Expected the password or the token of a user in "authorization".'
      const message = `Request had invalid authentication credentials. ${expected}`
      throw new StatusError('UNAUTHENTICATED', message)
    }
    const client = clientName(user, request)
    if (!this.#shares[kind].take(client, 1)) {
      const limit = `At most ${MAX_CALLS} ${kind} are in progress, ${MAX_CALLS / 2} of one client.`
      // Google's libraries try again without telling their program.
      if (this.#mayLog()) logger.warn({ client, kind, limit }, 'a call of Pub/Sub is refused')
      throw new StatusError('RESOURCE_EXHAUSTED', limit)
    }
    const release = () => this.#shares[kind].release(client, 1)
    const call = new OpenCall({ user, remoteAddress, deadlineMs }, client, release)
    if (timeoutMs !== Number.POSITIVE_INFINITY) call.watchDeadline(clock)
    request.onClose(() => call.abort())
    return call
  }

  /** Converts any error to the status for the caller. An unexpected error is logged. */
  statusOf(error: unknown): StatusError {
    if (error instanceof TooManyLogins) return new StatusError('UNAVAILABLE', error.message)
    if (error instanceof HttpError) {
      return new StatusError(OF_HTTP_STATUS.get(error.status) ?? 'INTERNAL', error.message)
    }
    const status = statusOf(error)
    if (status !== undefined) return status
    this.#env.logger.error({ err: error }, 'the Pub/Sub gateway failed')
    return new StatusError('INTERNAL', 'The Pub/Sub gateway failed; its log says why.')
  }
}

export class OpenCall implements Call {
  readonly user: EndUser
  readonly remoteAddress: string
  readonly deadlineMs: number
  /** Names the caller in limits that apply to each client. */
  readonly client: string
  /** Called when the deadline passes, before the handler learns of it. */
  onLate: (() => void) | undefined
  readonly #release: () => void
  readonly #abortListeners: (() => void)[] = []
  #timer: Timer | undefined
  #isAborted = false

  constructor(caller: Omit<Call, 'isAborted' | 'onAbort'>, client: string, release: () => void) {
    this.user = caller.user
    this.remoteAddress = caller.remoteAddress
    this.deadlineMs = caller.deadlineMs
    this.client = client
    this.#release = release
  }

  onAbort(run: () => void): void {
    if (this.#isAborted) run()
    else this.#abortListeners.push(run)
  }

  get isAborted(): boolean {
    return this.#isAborted
  }

  watchDeadline(clock: Env['clock']): void {
    this.#timer = clock.after(Math.max(0, this.deadlineMs - clock.monotonicMs()), () => {
      this.onLate?.()
      this.abort()
    })
  }

  abort(): void {
    this.#isAborted = true
    for (const run of this.#abortListeners.splice(0)) run()
  }

  /** Frees the call's place in the limit. Call it once, when the handler has ended. */
  end(): void {
    this.#timer?.cancel()
    this.#release()
  }
}
