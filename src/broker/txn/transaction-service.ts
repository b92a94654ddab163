import {
  type ControlRequest,
  type ControlResponseBody,
  type controlWire,
  ErrorCode,
  KafkaError,
  toNumber,
} from '#protocol'
import type { Clock } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { endFromWire, joinFromWire } from './control-messages.ts'
import { RESPONSE_WAIT_MS } from './limits.ts'
import type { MarkerDestination } from './markers.ts'
import type { TransactionCoordinator } from './transaction-coordinator.ts'

type WriteMarkers = controlWire.control.WriteMarkersRequest.$Properties
type JoinTransactions = controlWire.control.JoinTransactionsRequest.$Properties

export interface TransactionServiceOptions {
  readonly clock: Clock
  readonly transactions: TransactionCoordinator
  /** Writes to the partitions that this broker leads. */
  readonly local: MarkerDestination
}

/** The pending error codes for one part of a message, and how many there will be. */
interface Response {
  readonly count: number
  readonly codes: Promise<readonly ErrorCode[]>
}

/** Answers other brokers, as leader of partitions and as transaction coordinator. */
export class TransactionService {
  readonly #options: TransactionServiceOptions
  /** The broker epoch and sequence number of the latest message with markers, by sender id. */
  readonly #newest = new Map<number, { readonly epoch: number; readonly number: number }>()

  constructor(options: TransactionServiceOptions) {
    this.#options = options
  }

  /** Returns undefined if the message belongs to another module. */
  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    switch (request.request) {
      case 'writeMarkers':
        return this.#writeMarkers(request.senderId ?? 0, request.writeMarkers)
      case 'joinTransactions':
        return this.#join(request.joinTransactions)
      default:
        return undefined
    }
  }

  async #writeMarkers(
    senderId: number,
    { senderEpoch, number, ends }: WriteMarkers,
  ): Promise<ControlResponseBody> {
    this.#requireNewest(senderId, toNumber(senderEpoch ?? 0), toNumber(number ?? 0))
    const { local } = this.#options
    const responses = (ends ?? []).flatMap((wire) => {
      const markers = endFromWire(wire)
      return markers.partitions.map((partition) => ({
        count: 1,
        codes: local.write({ ...markers, partitions: [partition] }),
      }))
    })
    return { writeMarkers: { errorCodes: await this.#inTime(responses) } }
  }

  #requireNewest(senderId: number, epoch: number, number: number): void {
    const newest = this.#newest.get(senderId)
    const isOvertaken =
      newest !== undefined &&
      (epoch < newest.epoch || (epoch === newest.epoch && number <= newest.number))
    if (isOvertaken) throw new KafkaError(ErrorCode.STALE_BROKER_EPOCH, 'a newer message was here')
    this.#newest.set(senderId, { epoch, number })
  }

  async #join({ joining }: JoinTransactions): Promise<ControlResponseBody> {
    const { transactions } = this.#options
    const responses = (joining ?? []).map((wire) => {
      const request = joinFromWire(wire)
      return { count: request.partitions.length, codes: transactions.join(request, 0) }
    })
    return { joinTransactions: { errorCodes: await this.#inTime(responses) } }
  }

  /**
   * Waits for the codes for a limited time. What takes longer continues, but is answered with
   * REQUEST_TIMED_OUT, so that it does not delay later answers.
   */
  async #inTime(responses: readonly Response[]): Promise<ErrorCode[]> {
    const codes: (readonly ErrorCode[])[] = responses.map(({ count }) =>
      Array.from({ length: count }, () => ErrorCode.REQUEST_TIMED_OUT),
    )
    const all = responses.map(async (response, index) => {
      codes[index] = await response.codes
    })
    await within(this.#options.clock, RESPONSE_WAIT_MS, Promise.all(all), () => undefined)
    return codes.flat()
  }
}
