import type { Json, JsonObject } from '../base/json/json.ts'
import type { HttpRequest } from '../env/env.ts'
import type { EndUser } from '../http/listener-security.ts'
import type {
  DeviceRow,
  Listing,
  MqttClientRow,
  PubSubRow,
  StreamRow,
  WebhookRow,
} from './listings.ts'

/**
 * What the services of a node let its console see and do. Each applies the ACLs and the checks of
 * its own port, and rejects with an error that `refusalFor` knows.
 */
export interface Offers {
  readonly registry?: Changes<'register' | 'configure' | 'delete'> & {
    compatibilityOf(subject: string): string
  }
  readonly connect?: Changes<'create' | 'edit' | 'pause' | 'resume' | 'restart' | 'delete'> & {
    /** Returns a connector's config, with `[hidden]` in place of each value that may be secret. */
    config(order: Order): Promise<Readonly<Record<string, string>>>
  }
  readonly http?: Changes<
    'create' | 'change' | 'pause' | 'resume' | 'retry' | 'redrive' | 'delete'
  > & {
    readonly webhooks: List<WebhookRow>
    webhook(order: Order): Promise<WebhookRow>
  }
  readonly sql?: Changes<'create' | 'replace' | 'stop' | 'start' | 'delete'>
  readonly mqtt?: { readonly clients: List<MqttClientRow>; readonly devices: List<DeviceRow> }
  readonly kinesis?: { readonly streams: List<StreamRow> }
  readonly pubsub?: { readonly subscriptions: List<PubSubRow> }
}

export interface Changes<Verb extends string> {
  /** The address of the service's own port. */
  readonly host: string
  /** Resolves to what the page is told of the outcome, if anything. */
  change(verb: Verb, order: Order): Promise<unknown>
}

/** A request from the console to a service: its user, the name of its target, and its body. */
export interface Order {
  readonly user: EndUser
  readonly address: string
  readonly name: string
  readonly json: JsonObject
  /** What the form of an edit was filled with, for `requireBasis`. It is not in `json`. */
  readonly basis: Json | undefined
  /** Slow checks end when this request does. */
  readonly http: HttpRequest
}

export type List<Row> = (user: EndUser, selection: Selection) => Promise<Listing<Row>>

export interface Selection {
  /** Selects the items whose names contain this text, which is in lower case. */
  readonly search: string
  /** Selects the items that read this Kafka topic. */
  readonly topic?: string
  readonly start: number
  readonly count: number
}

/** Describes one page of the items that the search finds, in the order of their names. */
export async function listPage<Item extends { readonly name: string }, Row>(
  items: readonly Item[],
  { search, start, count }: Selection,
  describe: (item: Item) => Row | Promise<Row>,
): Promise<Listing<Row>> {
  const found = items.filter(({ name }) => name.toLowerCase().includes(search))
  found.sort((one, other) => (one.name < other.name ? -1 : 1))
  const rows = await Promise.all(found.slice(start, start + count).map(describe))
  return { total: found.length, rows }
}
