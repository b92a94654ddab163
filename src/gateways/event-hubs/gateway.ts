import type { Slots } from '../../base/slots.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Publisher } from '../../client/publisher.ts'
import type { Shares } from '../../http/shares.ts'
import type { ServiceContext } from '../../services/service.ts'
import type { Hubs } from './hubs.ts'
import type { OwnerLevels } from './owner-levels.ts'
import type { SplitBatches } from './split-batches.ts'
import type { Tokens } from './tokens.ts'

/** What all connections share. */
export interface Gateway {
  readonly context: ServiceContext
  readonly client: KafkaClient
  readonly publisher: Publisher
  readonly splitBatches: SplitBatches
  /** For pages whose receivers wait for credit. They are a cache, and take nothing from senders. */
  readonly pages: Shares
  readonly hubs: Hubs
  readonly owners: OwnerLevels
  /** Events that were stored, delivered, and removed before their receiver got them. */
  readonly counts: { sent: number; received: number; lost: number }
}

/** What the links of one connection share. */
export interface Caller {
  /** The address and the user, for a fair share of memory. */
  readonly name: string
  readonly gateway: Gateway
  readonly tokens: Tokens
  /** A client with many links takes turns with the others. */
  readonly fetches: Slots
}
