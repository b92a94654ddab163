import { KafkaError } from '#protocol'
import type { HttpRequest, HttpResponse } from '../env/node/http-server.ts'
import type {
  EmbeddedBroker,
  FaultRule,
  StartBroker,
  StartBrokerOptions,
  StoredRecord,
} from './contract.ts'
import { KeptSnapshots } from './kept-snapshots.ts'
import { GROUP_STATES } from './running-broker.ts'

const MAX_BROKERS = 1_000
const JSON_TYPE = 'application/json'

/** An invalid request. The message tells the client what is wrong. */
class BadRequest extends Error {
  override readonly name = 'BadRequest'
}

interface Send {
  readonly broker: EmbeddedBroker
  readonly snapshots: KeptSnapshots
  /** The part of the path that the route's group matches. */
  readonly argument: string
  readonly query: URLSearchParams
  readonly body: Readonly<Record<string, unknown>>
}

type Route = readonly [method: string, path: RegExp, run: (send: Send) => unknown]

/**
 * The functions of the embedded broker over HTTP, for tests in any language. Below
 * `/v1/test/brokers/ID` they apply to an additional broker in this process, with its own topics,
 * groups and address: one for each test or worker.
 */
export class AdminApi {
  readonly #broker: EmbeddedBroker
  readonly #start: StartBroker
  readonly #brokers = new Map<string, EmbeddedBroker>()
  /** Shared by all brokers, so that a snapshot of one can start or restore another. */
  readonly #snapshots = new KeptSnapshots()
  #started = 0

  constructor(broker: EmbeddedBroker, start: StartBroker) {
    this.#broker = broker
    this.#start = start
  }

  async respond({ method, path, query, body }: HttpRequest): Promise<HttpResponse> {
    try {
      const own = /^\/v1\/test\/brokers\/([^/]+)(\/.*)?$/.exec(path)
      if (path === '/v1/test/brokers') return await this.#allBrokers(method, body)
      if (own === null) return await this.#send(this.#broker, method, path, query, body)
      const [, id = '', rest] = own
      const broker = this.#brokers.get(id)
      if (broker === undefined) return respond(404, { error: `there is no broker ${id}` })
      if (rest !== undefined)
        return await this.#send(broker, method, `/v1/test${rest}`, query, body)
      if (method !== 'DELETE') return respond(405, { error: `${method} is not allowed here` })
      this.#brokers.delete(id)
      await broker.close()
      return respond(200, {})
    } catch (error) {
      return explained(error)
    }
  }

  /** Closes the brokers that were started over HTTP. */
  async close(): Promise<void> {
    const brokers = [...this.#brokers.values()]
    this.#brokers.clear()
    await Promise.all(brokers.map((broker) => broker.close()))
  }

  async #allBrokers(method: string, body: string): Promise<HttpResponse> {
    if (method === 'GET') {
      return respond(
        200,
        [...this.#brokers].map(([id, { bootstrapServers }]) => ({ id, bootstrapServers })),
      )
    }
    if (method !== 'POST') return respond(405, { error: `${method} is not allowed here` })
    if (this.#brokers.size >= MAX_BROKERS) {
      throw new BadRequest(`the limit of ${MAX_BROKERS} brokers is reached`)
    }
    const { topics, properties, snapshot } = parsed(body)
    // `startBroker` checks the options, and its errors become the response.
    const options = {
      host: this.#broker.host,
      ...(topics === undefined ? {} : { topics }),
      ...(properties === undefined ? {} : { properties }),
      ...(snapshot === undefined ? {} : { snapshot: this.#snapshots.find(String(snapshot)) }),
    } as StartBrokerOptions
    const id = String(++this.#started)
    const broker = await this.#start(options)
    this.#brokers.set(id, broker)
    return respond(201, { id, bootstrapServers: broker.bootstrapServers })
  }

  async #send(
    broker: EmbeddedBroker,
    method: string,
    path: string,
    query: URLSearchParams,
    body: string,
  ): Promise<HttpResponse> {
    const here = routes.filter(([, pattern]) => pattern.test(path))
    if (here.length === 0) return respond(404, { error: `there is nothing at ${path}` })
    const route = here.find((each) => each[0] === method)
    if (route === undefined) return respond(405, { error: `${method} is not allowed here` })
    const argument = decodeURIComponent(route[1].exec(path)?.[1] ?? '')
    const snapshots = this.#snapshots
    const result = await route[2]({ broker, snapshots, argument, query, body: parsed(body) })
    if (typeof result === 'string') return { status: 200, contentType: 'text/plain', body: result }
    return respond(200, result ?? {})
  }
}

const routes: readonly Route[] = [
  ['POST', /^\/v1\/test\/reset$/, ({ broker }) => broker.reset()],
  ['POST', /^\/v1\/test\/topics$/, ({ broker, body }) => broker.createTopics(topicsOf(body))],
  ['GET', /^\/v1\/test\/clock$/, ({ broker }) => ({ nowMs: broker.clock.now() })],
  ['POST', /^\/v1\/test\/clock\/freeze$/, ({ broker }) => broker.clock.freeze()],
  ['POST', /^\/v1\/test\/clock\/resume$/, ({ broker }) => broker.clock.resume()],
  [
    'POST',
    /^\/v1\/test\/clock\/advance$/,
    async ({ broker, body }) => {
      const { duration } = body
      if (typeof duration !== 'string' && typeof duration !== 'number') {
        throw new BadRequest('expected {"duration": "7d"}, or milliseconds')
      }
      await broker.clock.advance(duration)
      return { nowMs: broker.clock.now() }
    },
  ],
  [
    'GET',
    /^\/v1\/test\/topics\/([^/]+)\/records$/,
    async ({ broker, argument, query }) => {
      const isolationLevel =
        query.get('isolationLevel') === 'read_committed' ? 'read_committed' : 'read_uncommitted'
      const records = await broker.records(argument, {
        isolationLevel,
        ...numberIn(query, 'partition'),
        ...numberIn(query, 'limit'),
      })
      return records.map(shown)
    },
  ],
  [
    'POST',
    /^\/v1\/test\/topics\/([^/]+)\/records\/wait$/,
    async ({ broker, argument, body }) => {
      const options = { ...waitOf(body), ...numberOf(body, 'count') }
      return (await broker.waitForRecords(argument, options)).map(shown)
    },
  ],
  [
    'POST',
    /^\/v1\/test\/groups\/([^/]+)\/wait$/,
    ({ broker, argument, body }) => {
      const state = GROUP_STATES.find((each) => each === (body['state'] ?? 'Stable'))
      if (state === undefined)
        throw new BadRequest(`state must be one of ${GROUP_STATES.join(', ')}`)
      return broker.waitForGroup(argument, state, waitOf(body))
    },
  ],
  [
    'POST',
    /^\/v1\/test\/groups\/([^/]+)\/caught-up$/,
    ({ broker, argument, body }) => {
      const { topic } = body
      return broker.caughtUp(argument, {
        ...waitOf(body),
        ...(typeof topic === 'string' ? { topic } : {}),
      })
    },
  ],
  ['GET', /^\/v1\/test\/snapshots$/, ({ snapshots }) => snapshots.list()],
  [
    'POST',
    /^\/v1\/test\/snapshots$/,
    ({ broker, snapshots, body }) => {
      const { name } = body
      if (typeof name !== 'string') throw new BadRequest('expected {"name": "seeded"}')
      snapshots.keep(name, broker.snapshot())
    },
  ],
  [
    'POST',
    /^\/v1\/test\/snapshots\/([^/]+)\/restore$/,
    ({ broker, snapshots, argument }) => broker.restore(snapshots.find(argument)),
  ],
  [
    'DELETE',
    /^\/v1\/test\/snapshots\/([^/]+)$/,
    ({ snapshots, argument }) => snapshots.forget(argument),
  ],
  ['GET', /^\/v1\/test\/faults$/, ({ broker }) => broker.faults.log],
  ['DELETE', /^\/v1\/test\/faults$/, ({ broker }) => broker.faults.clear()],
  [
    'POST',
    /^\/v1\/test\/faults$/,
    ({ broker, body }) => {
      broker.faults.add(ruleOf(body))
    },
  ],
  ['GET', /^\/v1\/test\/recorder$/, ({ broker }) => broker.recorder.toJsonLines()],
  ['DELETE', /^\/v1\/test\/recorder$/, ({ broker }) => broker.recorder.clear()],
]

function topicsOf({ topics }: Send['body']): Parameters<EmbeddedBroker['createTopics']>[0] {
  const isSpec = (each: unknown) =>
    typeof each === 'string' || typeof Object(each).name === 'string'
  if (Array.isArray(topics) && topics.every(isSpec)) return topics
  throw new BadRequest('expected {"topics": ["a", {"name": "b", "partitions": 3}]}')
}

/** A `clientId` between slashes is a regular expression. */
function ruleOf(body: Send['body']): FaultRule {
  const { action, clientId } = body
  if (typeof action !== 'object' || action === null) {
    throw new BadRequest(
      'expected {"action": …}: {"error": NAME}, {"delayMs": N}, {"drop": "before"}, …',
    )
  }
  const pattern = typeof clientId === 'string' ? /^\/(.*)\/$/.exec(clientId)?.[1] : undefined
  // `add` checks the remaining fields.
  const rule = body as unknown as FaultRule
  return pattern === undefined ? rule : { ...rule, clientId: new RegExp(pattern) }
}

function shown({ topic, partition, offset, timestamp, key, value, headers }: StoredRecord) {
  const text = (bytes: Buffer | null) => bytes?.toString('utf8') ?? null
  const base64 = (bytes: Buffer | null) => bytes?.toString('base64') ?? null
  return {
    topic,
    partition,
    offset,
    timestamp,
    key: text(key),
    value: text(value),
    keyBase64: base64(key),
    valueBase64: base64(value),
    headers: headers.map((header) => ({ key: header.key, value: text(header.value) })),
  }
}

function waitOf(body: Send['body']): { readonly timeoutMs?: number } {
  return numberOf(body, 'timeoutMs')
}

function numberOf(body: Send['body'], name: string): Record<string, number> {
  const value = body[name]
  if (value === undefined) return {}
  if (typeof value !== 'number') throw new BadRequest(`${name} must be a number`)
  return { [name]: value }
}

function numberIn(query: URLSearchParams, name: string): Record<string, number> {
  const text = query.get(name)
  if (text === null) return {}
  if (!/^\d{1,15}$/.test(text)) throw new BadRequest(`${name} must be a number`)
  return { [name]: Number(text) }
}

function parsed(body: string): Send['body'] {
  if (body.trim() === '') return {}
  let value: unknown
  try {
    value = JSON.parse(body)
  } catch {
    throw new BadRequest('the body is not JSON')
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new BadRequest('the body is not a JSON object')
  }
  return { ...value }
}

function respond(status: number, body: unknown): HttpResponse {
  return { status, contentType: JSON_TYPE, body: `${JSON.stringify(body)}\n` }
}

/**
 * Converts errors that the client can cause, such as timeouts, unknown names and invalid options,
 * to a response.
 */
function explained(error: unknown): HttpResponse {
  if (error instanceof BadRequest || error instanceof RangeError) {
    return respond(400, { error: error.message })
  }
  if (error instanceof KafkaError) return respond(404, { error: error.message })
  if (error instanceof URIError) return respond(400, { error: 'the path is malformed' })
  if (error instanceof Error) return respond(409, { error: error.message })
  throw error
}
