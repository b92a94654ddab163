import {
  type ControlPeer,
  type ControlResponse,
  type ErrorCode,
  errorCodeOf,
  requireAccepted,
} from '#protocol'
import type { JoinRequest } from './add-partitions.ts'
import { endToWire, joinToWire } from './control-messages.ts'
import { MESSAGE_TIMEOUT_MS } from './limits.ts'
import type { MarkersToWrite } from './markers.ts'
import { Outbox } from './outbox.ts'

interface Outboxes {
  readonly markers: Outbox<MarkersToWrite>
  readonly joins: Outbox<JoinRequest>
}

/** Sends the requests of coordinators and partition leaders to other brokers. */
export class OtherBrokers {
  readonly #connect: (brokerId: number) => ControlPeer
  readonly #ownEpoch: () => number
  readonly #outboxes = new Map<number, Outboxes>()
  #messages = 0

  /**
   * `connect` returns a connection reserved for the caller. `ownEpoch` returns the broker epoch of
   * this broker.
   */
  constructor(connect: (brokerId: number) => ControlPeer, ownEpoch: () => number) {
    this.#connect = connect
    this.#ownEpoch = ownEpoch
  }

  writeMarkers(leaderId: number, markers: MarkersToWrite): Promise<readonly ErrorCode[]> {
    return this.#outboxesTo(leaderId).markers.send(markers)
  }

  join(coordinatorId: number, request: JoinRequest): Promise<readonly ErrorCode[]> {
    return this.#outboxesTo(coordinatorId).joins.send(request)
  }

  #outboxesTo(brokerId: number): Outboxes {
    return this.#outboxes.getOrInsertComputed(brokerId, () =>
      this.#newOutboxes(this.#connect(brokerId), this.#connect(brokerId)),
    )
  }

  #newOutboxes(forMarkers: ControlPeer, forJoins: ControlPeer): Outboxes {
    return {
      markers: new Outbox(async (ends) => {
        const senderEpoch = this.#ownEpoch()
        const number = ++this.#messages
        const writeMarkers = { senderEpoch, number, ends: ends.map(endToWire) }
        const response = await forMarkers.control({ writeMarkers }, MESSAGE_TIMEOUT_MS)
        return codesOf(response, response.writeMarkers)
      }),
      joins: new Outbox(async (requests) => {
        const joinTransactions = { joining: requests.map(joinToWire) }
        const response = await forJoins.control({ joinTransactions }, MESSAGE_TIMEOUT_MS)
        return codesOf(response, response.joinTransactions)
      }),
    }
  }
}

function codesOf(
  response: ControlResponse,
  reply: { readonly errorCodes?: readonly number[] | null | undefined } | null | undefined,
): readonly ErrorCode[] {
  requireAccepted(response)
  return (reply?.errorCodes ?? []).map(errorCodeOf)
}
