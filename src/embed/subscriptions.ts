import { callGateway, type GatewayAccess, GatewayRefusal } from './gateway-call.ts'

/** Manages webhooks through the HTTP gateway. A refusal is an `Error` with the HTTP `status`. */
export interface Subscriptions {
  /** Records that are written after this has resolved are delivered. The secret is shown once. */
  create(subscription: NewSubscription): Promise<Subscription & { readonly secret: string }>
  list(): Promise<Subscription[]>
  describe(name: string): Promise<Subscription>
  change(
    name: string,
    settings: Partial<SubscriptionSettings> & Pick<NewSubscription, 'headers'>,
  ): Promise<Subscription>
  /** Sets a new secret. The old one also signs, by default for a day. */
  rotate(
    name: string,
    options?: { readonly secret?: string; readonly overlapMs?: number },
  ): Promise<Subscription & { readonly secret: string }>
  pause(name: string): Promise<Subscription>
  /** Also for one that its receiver has disabled. */
  resume(name: string): Promise<Subscription>
  /** Begins to send each dead letter once more. `describe` shows the progress. */
  redrive(name: string): Promise<Subscription>
  delete(name: string): Promise<void>
}

export interface SubscriptionSettings {
  readonly url: string
  /** Such as `headers.type = "paid"`. Default: all records. */
  readonly filter: string
  /** Requests at a time, in the whole cluster. Default: 10. */
  readonly concurrency: number
  /** Whether a record waits until the earlier ones of its key are done. Default: false. */
  readonly orderedByKey: boolean
  /** The pause after each failed attempt; the last one repeats. Default: 5 s, growing to a day. */
  readonly retryDelaysMs: readonly number[]
  /** Default: one more than there are pauses. */
  readonly maxAttempts: number | 'unlimited'
  /** By the machine's clock. Default: 15,000. */
  readonly timeoutMs: number
  /** Default: `dlq.webhooks.` and the name. */
  readonly deadLetterTopic: string
  /** `json`, the default, has the record with its key and headers; `raw` is its value alone. */
  readonly payload: 'json' | 'raw'
  /** Whether a record that is a CloudEvent is sent as one. Default: false. */
  readonly cloudEvents?: boolean
}

export interface NewSubscription extends Partial<SubscriptionSettings> {
  readonly name: string
  readonly topic: string
  readonly url: string
  /** `whsec_` and 24 to 64 bytes in Base64. Default: a random one. */
  readonly secret?: string
  /** Sent with each request. The values are never shown. A change replaces them all. */
  readonly headers?: Readonly<Record<string, string>>
  /** `start`, `end` (the default), or a time in ISO 8601 or in milliseconds since 1970. */
  readonly from?: string | number
}

/** Times are in milliseconds since 1970. A figure is null while the cluster cannot tell it. */
export interface Subscription extends SubscriptionSettings {
  readonly name: string
  readonly topic: string
  /** `disabled` after the status 410. */
  readonly state: 'active' | 'paused' | 'disabled'
  /** Those of its `headers`, in lower case. */
  readonly headerNames?: readonly string[]
  /** Its share group. */
  readonly group: string
  readonly createdAt: number
  /** Whose rights it has, such as `User:ann`. Null for those of the node. */
  readonly owner?: string | null
  /** The others who have changed `url` or `deadLetterTopic`. It needs their rights too. */
  readonly editors?: readonly string[]
  /** Records that are neither delivered nor given up. */
  readonly lag: number | null
  /** Records that were removed from the topic before their delivery. */
  readonly lostRecords?: number | null
  /** Dead letters that are not redriven. */
  readonly deadLetters: number | null
  readonly lastFailure: {
    readonly time: number
    readonly reason: string
    readonly partition: number | null
    readonly offset: number | null
    readonly attempt: number | null
  } | null
  /** What holds it up, other than its receiver. */
  readonly problem: string | null
  /** The latest one. It is over when `done` is `total`. */
  readonly redrive: {
    readonly startedAt: number
    readonly total: number
    readonly done: number
    readonly failed: number
  } | null
}

/** For the command. `Subscriptions` gets no more members, since programs implement it. */
export type AdoptableSubscriptions = Subscriptions & Record<'adopt', Subscriptions['resume']>

/** `httpUrl` may be a function, for a cluster whose nodes come and go. */
export function subscriptionsAt(
  httpUrl: string | undefined | (() => string | undefined),
  access: GatewayAccess = {},
): AdoptableSubscriptions {
  const send = async <Result>(method: string, path: string, body?: object): Promise<Result> => {
    const url = typeof httpUrl === 'function' ? httpUrl() : httpUrl
    if (url === undefined) throw new Error('subscriptions need a running node with `http: true`')
    // The gateway is of this package.
    return (await callGateway(url, access, method, `/v1/subscriptions${path}`, body)) as Result
  }
  const sendFor = async <Result>(method: string, name: string, action = '', body?: object) => {
    // These would lead to another path.
    if (/^\.{0,2}$/.test(name)) throw new GatewayRefusal(404, `there is no subscription "${name}"`)
    return send<Result>(method, `/${encodeURIComponent(name)}${action}`, body)
  }
  return {
    create: (subscription) => send('POST', '', subscription),
    list: async () => (await send<{ subscriptions: Subscription[] }>('GET', '')).subscriptions,
    describe: (name) => sendFor('GET', name),
    change: (name, settings) => sendFor('PATCH', name, '', settings),
    rotate: (name, options) => sendFor('POST', name, '/rotate', options),
    pause: (name) => sendFor('POST', name, '/pause'),
    resume: (name) => sendFor('POST', name, '/resume'),
    adopt: (name) => sendFor('POST', name, '/adopt'),
    redrive: (name) => sendFor('POST', name, '/redrive'),
    delete: (name) => sendFor('DELETE', name),
  }
}
