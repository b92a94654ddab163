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
  /** Limits the fetched pages that are kept while their receivers wait for credit. */
  readonly pages: Shares
  readonly hubs: Hubs
  readonly owners: OwnerLevels
  /** The numbers of events that were stored, delivered, and removed before their delivery. */
  readonly counts: { sent: number; received: number; lost: number }
}

/** What the links of one connection share. */
export interface Caller {
  /** The client's address and user. Memory is shared out fairly by this name. */
  readonly name: string
  readonly gateway: Gateway
  readonly tokens: Tokens
  /** Limits the connection's concurrent fetches, so that its links cannot crowd out others. */
  readonly fetches: Slots
}
