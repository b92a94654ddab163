import { errorText } from '../../base/error-text.ts'
import { parsedJson } from '../../base/json/json.ts'
import type { IncomingResponse, OutgoingRequest } from '../../env/env.ts'
import { ThreadedHttp } from '../../env/node/http/threaded-http.ts'
import { type GatewayAccess, loginIn, loginOf } from '../contract/gateway-call.ts'
import type { Answer, Calls } from './calls.ts'
import { receivedError } from './sent-error.ts'
import { tagged, untagged } from './tagged-json.ts'

export const MAX_CALL_BYTES = 64 * 1024 * 1024
const MAX_ANSWER_BYTES = 256 * 1024 * 1024
/** A reset may load a large init file again. */
const TIMEOUT_MS = 300_000
/** No time limit of the test runner can end a synchronous call. */
const SYNC_TIMEOUT_MS = 30_000

type Result<Name extends keyof Calls> = Awaited<ReturnType<Calls[Name]>>

/** Makes the calls of `calls.ts` through an admin port. */
export class AdminClient {
  /** The URL below which the paths of this broker are. */
  readonly #base: string
  readonly #url: URL
  readonly #headers: Record<string, string>
  readonly #http: ThreadedHttp
  #isClosed = false

  constructor(adminUrl: string, { ca, user }: GatewayAccess) {
    const base = adminUrl.endsWith('/') ? adminUrl.slice(0, -1) : adminUrl
    // The path of an added broker has the prefix already.
    this.#base = base.includes('/v1/test') ? base : `${base}/v1/test`
    this.#url = new URL(`${this.#base}/calls`)
    this.#headers = { 'content-type': 'application/json', ...loginOf(user ?? loginIn(this.#url)) }
    this.#http = new ThreadedHttp({ trusted: ca })
  }

  async call<Name extends keyof Calls>(
    name: Name,
    ...given: Parameters<Calls[Name]>
  ): Promise<Result<Name>> {
    const responding = this.#http.request(this.#request(name, given, TIMEOUT_MS))
    return this.#resultIn<Result<Name>>(await responding.catch((error) => this.#unreachable(error)))
  }

  /** For the methods that are synchronous in `startBroker`, where a test does not await them. */
  callSync<Name extends keyof Calls>(name: Name, ...given: Parameters<Calls[Name]>): Result<Name> {
    const request = this.#request(name, given, SYNC_TIMEOUT_MS)
    let response: IncomingResponse
    try {
      response = this.#http.requestSync(request)
    } catch (error) {
      return this.#unreachable(error)
    }
    return this.#resultIn(response)
  }

  /** Adds a broker to the admin port, and resolves to the URL of that one. */
  async addBroker(options: object): Promise<string> {
    const brokers = `${this.#base.slice(0, this.#base.indexOf('/v1/test'))}/v1/test/brokers`
    const text = JSON.stringify(options, (_, it) => (typeof it === 'bigint' ? String(it) : it))
    return `${brokers}/${(await this.#send('POST', brokers, text)).id}`
  }

  /** Removes this broker, which must be an added one. */
  async removeBroker(): Promise<void> {
    await this.#send('DELETE', this.#base, '{}')
  }

  async #send(method: 'POST' | 'DELETE', url: string, text: string): Promise<{ id?: string }> {
    const call = this.#request('describe', [], TIMEOUT_MS)
    const request = { ...call, method, url: new URL(url), body: Buffer.from(text) }
    const response = await this.#http.request(request).catch((error) => this.#unreachable(error))
    if (response.status >= 300) return this.#resultIn(response)
    return Object(parsedJson(String(response.body)))
  }

  close(): void {
    this.#isClosed = true
  }

  #request(name: string, given: readonly unknown[], timeoutMs: number): OutgoingRequest {
    if (this.#isClosed) throw new Error('the connection to the broker is closed')
    const body = Buffer.from(JSON.stringify({ name, arguments: tagged(given) }))
    if (body.length > MAX_CALL_BYTES) {
      throw new RangeError(`${name}: a call takes at most ${MAX_CALL_BYTES} bytes; make several`)
    }
    const [url, headers] = [this.#url, this.#headers]
    return { method: 'POST', url, headers, body, timeoutMs, maxBytes: MAX_ANSWER_BYTES }
  }

  /** The error has no code, since ETIMEDOUT would pass for a wait that has found nothing. */
  #unreachable(cause: unknown): never {
    const text = `the admin port at ${this.#url.origin} does not answer: ${errorText(cause)}`
    throw new Error(text, { cause })
  }

  #resultIn<Value>({ status, body }: IncomingResponse): Value {
    const { origin } = this.#url
    if (body === undefined) {
      throw new Error(`the answer of ${origin} is cut off, or has over ${MAX_ANSWER_BYTES} bytes`)
    }
    const answer: Answer = Object(parsedJson(body.toString(), Number.POSITIVE_INFINITY))
    // The cast is safe, since `Calls` describes both ends.
    if (status === 200 && 'result' in answer) return untagged(answer.result) as Value
    if (status === 200 && 'error' in answer) throw receivedError(answer.error)
    const reason = 'error' in answer ? `: ${answer.error}` : ''
    if (status === 401) {
      const ways = 'put USER:PASSWORD@ into its URL, or start it with ottla.admin.listener=none'
      throw new Error(`the admin port at ${origin} needs a valid login: ${ways}`)
    }
    const hint = [200, 404].includes(status) ? '; is it the admin port of Ottla 0.4 or later?' : ''
    throw new Error(`${origin} answers with status ${status}${reason}${hint}`)
  }
}
