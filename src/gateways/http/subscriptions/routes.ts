import type { KafkaClient } from '../../../client/kafka-client.ts'
import { topicExists } from '../../../client/topic-existence.ts'
import type { HttpRequest, HttpResponse } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import { eachInChunks } from '../../../env/time-budget.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { Handler } from '../../../http/http-port.ts'
import { type EndUser, logIn } from '../../../http/listener-security.ts'
import { readText } from '../../../http/request-body.ts'
import { jsonResponse, withHeaders } from '../../../http/responses.ts'
import type { WebhookRow } from '../../../services/listings.ts'
import { listPage, type Order, type Selection } from '../../../services/offers.ts'
import { storedUser } from '../../../services/owners.ts'
import { type WebhookContext, webhookContextOf } from '../../../services/webhooks/context.ts'
import { declare, declaredIn } from '../../../services/webhooks/declared.ts'
import { describe } from '../../../services/webhooks/description.ts'
import {
  readChange,
  readCreation,
  readRotation,
  settingsOfNew,
} from '../../../services/webhooks/settings.ts'
import {
  parseJson,
  revisionOf,
  type Subscription,
} from '../../../services/webhooks/subscription.ts'
import {
  SubscriptionError,
  unknownSubscription,
} from '../../../services/webhooks/subscription-error.ts'
import { Webhooks } from '../../../services/webhooks/webhooks.ts'
import { authorize, withoutSecretTopics } from '../access.ts'
import { CodedError } from '../errors.ts'
import { type Gateway, type GatewayPart, REALM } from '../gateway.ts'
import { MANAGE, maySee, requireOnCluster, requireToCreate, SEE } from './access.ts'

const PATH = '/v1/subscriptions'
const MAX_BODY_BYTES = 64 * 1024
/** How long a request waits for the subscriptions in the configuration. */
const DECLARING_MS = 5_000
const STATUSES = { invalid: 422, unknown: 404, conflict: 409 } as const

interface Call {
  readonly user: EndUser
  readonly address: string
  readonly name: string
  /** Only an edit in the console has one. */
  readonly basis?: unknown
  body(): Promise<unknown>
}

type Right = typeof MANAGE | typeof SEE

/** Starts the webhooks, and returns the routes that manage them. Throws `ConfigError`. */
export function subscriptionRoutes(gateway: Gateway): GatewayPart {
  const context = webhookContextOf(gateway.context, gateway.publisher)
  const creations = declaredIn(context)
  const webhooks = new Webhooks(context)
  /** Each restore and the close increment this, which stops the work on declared subscriptions. */
  let round = 0
  const declareIn = (own: number) => declare(context, webhooks, creations, () => own !== round)
  let declared = declareIn(round)
  const api = new SubscriptionsApi(context, webhooks)
  const admitted = async <Result>(user: EndUser, right: Right, run: () => Promise<Result>) => {
    requireOnCluster(user, right)
    await within(gateway.client.world.clock, DECLARING_MS, declared, () => undefined)
    return run().catch((error: unknown) => {
      if (!(error instanceof SubscriptionError)) throw error
      throw new HttpError(STATUSES[error.kind], error.message)
    })
  }
  const handler =
    (right: Right, run: (call: Call) => Promise<HttpResponse>): Handler =>
    async (request, { name = '' }) => {
      const user = await logIn(gateway.security, request, REALM)
      const call = { user, name, address: request.remoteAddress, body: () => bodyOf(request) }
      return admitted(user, right, () => run(call))
    }
  return {
    offers: {
      http: {
        host: gateway.security.host,
        webhooks: (user, selection) =>
          admitted(user, SEE, () => api.rows(withoutSecretTopics(user), selection)),
        webhook: (order) => admitted(order.user, SEE, () => api.row(callOf(order))),
        change: async (verb, order) => {
          await admitted(order.user, MANAGE, () => api[verb](callOf(order)))
        },
      },
    },
    routes: [
      ['GET', PATH, handler(SEE, (call) => api.list(call))],
      ['POST', PATH, handler(MANAGE, (call) => api.create(call))],
      ['GET', `${PATH}/:name`, handler(SEE, (call) => api.describe(call))],
      ['PATCH', `${PATH}/:name`, handler(MANAGE, (call) => api.change(call))],
      ['DELETE', `${PATH}/:name`, handler(MANAGE, (call) => api.delete(call))],
      ['POST', `${PATH}/:name/pause`, handler(MANAGE, (call) => api.pause(call))],
      ['POST', `${PATH}/:name/resume`, handler(MANAGE, (call) => api.resume(call))],
      ['POST', `${PATH}/:name/adopt`, handler(MANAGE, (call) => api.adopt(call))],
      ['POST', `${PATH}/:name/retry`, handler(MANAGE, (call) => api.retry(call))],
      ['POST', `${PATH}/:name/redrive`, handler(MANAGE, (call) => api.redrive(call))],
      ['POST', `${PATH}/:name/rotate`, handler(MANAGE, (call) => api.rotate(call))],
    ],
    restored: ({ withWebhooks }) => {
      round++
      webhooks.restored()
      if (withWebhooks) declared = declareIn(round)
    },
    limits: () => webhooks.limits(),
    metrics: () => webhooks.metrics(),
    declaring: () => declared,
    close: () => {
      round++
      return webhooks.close()
    },
  }
}

class SubscriptionsApi {
  readonly #client: KafkaClient
  /** A separate client for lag queries, which can be slow and would hold up other requests. */
  readonly #forFigures: KafkaClient
  readonly #webhooks: Webhooks
  readonly #refusalOf: WebhookContext['refusalOf']

  constructor({ client, refusalOf }: WebhookContext, webhooks: Webhooks) {
    this.#client = client
    this.#forFigures = client.fork()
    this.#webhooks = webhooks
    this.#refusalOf = refusalOf
  }

  async list({ user }: Call): Promise<HttpResponse> {
    const visible = (await this.#webhooks.list()).filter((each) => maySee(user, each))
    const { clock } = this.#client.world
    const subscriptions = await eachInChunks(clock, visible, (each) => this.#described(each))
    return jsonResponse(200, { subscriptions })
  }

  async rows(user: EndUser, selection: Selection) {
    const chosen = (await this.#webhooks.list()).filter(
      (each) => maySee(user, each) && each.topic === (selection.topic ?? each.topic),
    )
    return listPage(chosen, selection, (each) => this.#rowOf(each))
  }

  async row(call: Call): Promise<WebhookRow> {
    return this.#rowOf(await this.#find(call))
  }

  async create({ user, address, body }: Call): Promise<HttpResponse> {
    const creation = readCreation(await body())
    const { name, topic, deadLetterTopic: named } = creation
    authorize(user, 'READ', 'TOPIC', topic)
    await this.#requireForDeadLetters(user, settingsOfNew(creation).deadLetterTopic, named)
    if (!(await topicExists(this.#client, topic))) {
      throw new CodedError(40401, `there is no topic ${topic}`)
    }
    const created = await this.#webhooks.create(creation, storedUser(user, address))
    const response = await this.#show(201, created, { secret: created.secret })
    return withHeaders(response, { location: `${PATH}/${name}` })
  }

  async describe(call: Call): Promise<HttpResponse> {
    return this.#show(200, await this.#find(call))
  }

  async change(call: Call): Promise<HttpResponse> {
    const change = readChange(await call.body())
    const subscription = await this.#findToSend(call)
    const { deadLetterTopic: named } = change
    if (named !== undefined) await this.#requireForDeadLetters(call.user, named, named)
    const editor = storedUser(call.user, call.address)
    return this.#show(200, await this.#webhooks.change(subscription, change, editor, call.basis))
  }

  async adopt(call: Call): Promise<HttpResponse> {
    const owner = storedUser(call.user, call.address)
    return this.#show(200, await this.#webhooks.adopt(await this.#findToSend(call), owner))
  }

  async delete(call: Call): Promise<HttpResponse> {
    await this.#webhooks.delete(await this.#find(call))
    return { status: 204, headers: {}, body: '' }
  }

  async pause(call: Call): Promise<HttpResponse> {
    return this.#show(200, await this.#webhooks.pause(await this.#find(call)))
  }

  async resume(call: Call): Promise<HttpResponse> {
    return this.#show(200, await this.#webhooks.resume(await this.#findToSend(call)))
  }

  async retry(call: Call): Promise<HttpResponse> {
    return this.#show(200, await this.#webhooks.retry(await this.#findToSend(call)))
  }

  async redrive(call: Call): Promise<HttpResponse> {
    const subscription = await this.#findToSend(call)
    authorize(call.user, 'READ', 'TOPIC', subscription.deadLetterTopic)
    return this.#show(202, await this.#webhooks.redrive(subscription))
  }

  async rotate(call: Call): Promise<HttpResponse> {
    const rotation = readRotation(await call.body())
    const rotated = await this.#webhooks.rotate(await this.#findToSend(call), rotation)
    return this.#show(200, rotated, { secret: rotated.secret })
  }

  async #find({ user, name }: Call): Promise<Subscription> {
    const subscription = await this.#webhooks.find(name)
    if (subscription === undefined || !maySee(user, subscription)) throw unknownSubscription(name)
    return subscription
  }

  /** Finds a subscription for a call that makes it send. The user needs the rights of an owner. */
  async #findToSend(call: Call): Promise<Subscription> {
    const subscription = await this.#find(call)
    authorize(call.user, 'READ', 'TOPIC', subscription.topic)
    authorize(call.user, 'WRITE', 'TOPIC', subscription.deadLetterTopic)
    return subscription
  }

  /**
   * Checks the rights on the dead letter topic. Naming a missing one needs the right to create it.
   */
  async #requireForDeadLetters(user: EndUser, topic: string, named: string | undefined) {
    authorize(user, 'WRITE', 'TOPIC', topic)
    if (topic === named && !(await topicExists(this.#client, topic))) requireToCreate(user, topic)
  }

  async #show(status: number, subscription: Subscription, more = {}): Promise<HttpResponse> {
    return jsonResponse(status, { ...(await this.#described(subscription)), ...more })
  }

  async #rowOf(subscription: Subscription): Promise<WebhookRow> {
    const { url, ...described } = await this.#described(subscription)
    return { origin: new URL(url).origin, revision: revisionOf(subscription), ...described }
  }

  #described(subscription: Subscription) {
    return describe(this.#forFigures, subscription, this.#refusalOf(subscription))
  }
}

function callOf({ user, address, name, json, basis }: Order): Call {
  return { user: withoutSecretTopics(user), address, name, basis, body: async () => json }
}

async function bodyOf(request: HttpRequest): Promise<unknown> {
  const text = await readText(request, MAX_BODY_BYTES)
  try {
    return text.trim() === '' ? {} : parseJson(text, 'the body')
  } catch (error) {
    throw error instanceof SubscriptionError ? new HttpError(400, error.message) : error
  }
}
