import type { PartitionFetched } from '../../broker/replica/fetch/fetch-response-builder.ts'
import type { Member } from './group-state.ts'

/** The records of one partition in a response. */
export interface Reading {
  readonly fetched: PartitionFetched
  readonly topic: string
  readonly index: number
  /** The topic with the partition, such as `orders-0`. */
  readonly name: string
  readonly member: Member | undefined
  /** Tells this consumer from others, also over a new connection. */
  readonly reader: string
}
