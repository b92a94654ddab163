import type { ControlRequest, ControlResponseBody, controlWire } from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import type { Clock } from '../../env/env.ts'
import { type Principal, printPrincipal } from '../../security/principal.ts'
import type { MetadataView } from '../metadata/image.ts'

interface Sender {
  readonly clientId: string | null
  readonly caller: { readonly principal: Principal; readonly remoteAddress: string }
}

interface Watch {
  readonly clients: Map<
    string,
    readonly [controlWire.control.TopicClient.$Properties, seenMs: number]
  >
  isCut: boolean
}

/** How long a topic stays watched after a console's query, and a client listed after a request. */
const KEPT_MS = 5 * 60_000
const MAX_TOPICS = 20
const MAX_CLIENTS = 200
const MAX_ID_LENGTH = 300

/** Notes who produces to a topic and who fetches from it, while a console asks for that. */
export class TopicClients {
  /** True while any topic is watched. Handlers call `note` only then. */
  isWatching = false
  readonly #clock: Clock
  readonly #metadata: MetadataView
  /** The watched topics by id, least recently queried first. */
  readonly #watches = new Map<string, Watch & { readonly endMs: number }>()

  constructor(clock: Clock, metadata: MetadataView) {
    this.#clock = clock
    this.#metadata = metadata
  }

  /** Records a client's request to these topics (names or ids). A fetch omits `produce`. */
  note(
    sender: Sender,
    topics: readonly string[],
    byId: boolean,
    produce?: { readonly transactionalId: string | null },
  ): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [id, { endMs }] of this.#watches) if (endMs < nowMs) this.#watches.delete(id)
    this.isWatching = this.#watches.size > 0
    const { topicsByName } = this.#metadata.current
    for (const topic of new Set(topics)) {
      const watch = this.#watches.get(byId ? topic : (topicsByName.get(topic)?.topicId ?? ''))
      if (watch === undefined) continue
      const client = {
        produces: produce !== undefined,
        clientId: sender.clientId?.slice(0, MAX_ID_LENGTH) ?? '',
        principal: printPrincipal(sender.caller.principal),
        address: sender.caller.remoteAddress,
        transactionalId: produce?.transactionalId?.slice(0, MAX_ID_LENGTH) ?? '',
      }
      const key = JSON.stringify(client)
      if (watch.clients.size < MAX_CLIENTS || watch.clients.has(key))
        watch.clients.set(key, [client, nowMs])
      else watch.isCut = true
    }
  }

  /** Lists a topic's clients, and starts to watch it. Returns undefined for other messages. */
  receive(request: ControlRequest): ControlResponseBody | undefined {
    if (request.request !== 'topicClients') return undefined
    const [id, nowMs] = [request.topicClients.topicId ?? '', this.#clock.monotonicMs()]
    const { clients, isCut }: Watch = this.#watches.get(id) ?? { clients: new Map(), isCut: false }
    for (const [key, [, seenMs]] of clients) if (nowMs - seenMs > KEPT_MS) clients.delete(key)
    this.#watches.delete(id)
    this.#watches.set(id, {
      clients,
      isCut: isCut && clients.size === MAX_CLIENTS,
      endMs: nowMs + KEPT_MS,
    })
    keepNewest(this.#watches, MAX_TOPICS)
    this.isWatching = true
    const seen = [...clients.values()].map(([client, seenMs]) => ({
      idleMs: Math.round(nowMs - seenMs),
      ...client,
    }))
    return { topicClients: { clients: seen, isCut } }
  }
}
