import { callGateway, type GatewayAccess, GatewayRefusal } from './gateway-call.ts'

/** Manages webhooks through the HTTP gateway. A refusal is an `Error` with the HTTP `status`. */
export interface Subscriptions {
  /** Creates a webhook for records written after this has resolved. The secret is shown once. */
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
  /** Resumes a subscription that is paused, or that its receiver has disabled. */
  resume(name: string): Promise<Subscription>
  /** Begins to send each dead letter once more. `describe` shows the progress. */
  redrive(name: string): Promise<Subscription>
  delete(name: string): Promise<void>
}

export interface SubscriptionSettings {
  readonly url: string
  /** Selects records, for example `headers.type = "paid"`. Default: all records. */
  readonly filter: string
  /** The most requests in flight at a time, in the whole cluster. Default: 10. */
  readonly concurrency: number
  /** Whether a record waits until the earlier ones of its key are done. Default: false. */
  readonly orderedByKey: boolean
  /** The pause after each failed attempt; the last one repeats. Default: 5 s, growing to a day. */
  readonly retryDelaysMs: readonly number[]
  /** Default: one more than the length of `retryDelaysMs`. */
  readonly maxAttempts: number | 'unlimited'
  /** The timeout of each request, by the machine's clock. Default: 15,000. */
  readonly timeoutMs: number
  /** Default: `dlq.webhooks.` followed by the subscription's name. */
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
  /** Headers to send with each request. Values are never shown. A change replaces them all. */
  readonly headers?: Readonly<Record<string, string>>
  /** Where to begin: `start`, `end` (the default), or a time in ISO 8601 or in ms since 1970. */
  readonly from?: string | number
}

/** Times are in milliseconds since 1970. A figure is null while the cluster cannot tell it. */
export interface Subscription extends SubscriptionSettings {
  readonly name: string
  readonly topic: string
  /** The state is `disabled` after the receiver has answered with the status 410. */
  readonly state: 'active' | 'paused' | 'disabled'
  /** The names of the subscription's `headers`, in lower case. */
  readonly headerNames?: readonly string[]
  /** The share group that tracks the subscription's progress. */
  readonly group: string
  readonly createdAt: number
  /** The user whose rights the subscription has, such as `User:ann`. Null for the node's rights. */
  readonly owner?: string | null
  /** Other users who have changed `url` or `deadLetterTopic`. Delivery needs their rights too. */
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
  /** When a record that has failed is tried next, or null if none waits for that. */
  readonly nextAttemptAt?: number | null
  /** What holds the subscription up, other than its receiver. */
  readonly problem: string | null
  /** What is wrong with the subscription, the commands that mend it, and when that ends. */
  readonly notices?: readonly {
    readonly kind: string
    readonly severity: 'error' | 'warning' | 'info'
    readonly subject: string
    readonly text: string
    readonly remedy: readonly string[]
    /** What else you can do, each with what it loses, and the page that explains it. */
    readonly choices?: readonly string[]
    readonly page?: string
    readonly until: string
  }[]
  /** The progress of the latest redrive. It is over when `done` equals `total`. */
  readonly redrive: {
    readonly startedAt: number
    readonly total: number
    readonly done: number
    readonly failed: number
  } | null
}

/** Adds verbs for the CLI. `Subscriptions` gets no more members, since programs implement it. */
export type AdoptableSubscriptions = Subscriptions &
  Record<'adopt' | 'retry', Subscriptions['resume']>

/** `httpUrl` may be a function, for a cluster whose nodes come and go. */
export function subscriptionsAt(
  httpUrl: string | undefined | (() => string | undefined),
  access: GatewayAccess = {},
): AdoptableSubscriptions {
  const send = async <Result>(method: string, path: string, body?: object): Promise<Result> => {
    const url = typeof httpUrl === 'function' ? httpUrl() : httpUrl
    if (url === undefined) throw new Error('subscriptions need a running node with `http: true`')
    // The cast is safe, since the gateway is part of this package.
    return (await callGateway(url, access, method, `/v1/subscriptions${path}`, body)) as Result
  }
  const sendFor = async <Result>(method: string, name: string, action = '', body?: object) => {
    // The names '', '.' and '..' would lead to another path.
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
    retry: (name) => sendFor('POST', name, '/retry'),
    redrive: (name) => sendFor('POST', name, '/redrive'),
    delete: (name) => sendFor('DELETE', name),
  }
}
