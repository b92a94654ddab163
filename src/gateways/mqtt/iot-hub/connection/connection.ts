import { Reason } from '../../model/reasons.ts'
import {
  type Access,
  type Done,
  type Link,
  type Message,
  type OpenRequest,
  Refusal,
  type Session,
  type Subscription,
} from '../../model/sessions.ts'
import type { ConnectedDevice } from '../devices/connected.ts'
import { Outbox, type Outgoing } from '../devices/outbox.ts'
import { textHeader } from '../devices/properties.ts'
import { MAX_MESSAGE_BYTES, Telemetry } from '../devices/telemetry.ts'
import { admits, type Identity } from '../devices/tokens.ts'
import { desiredTopic, isSubscribed, requestIn } from '../devices/topics.ts'
import type { Hub } from '../hub.ts'
import type { Twin } from '../state/stored.ts'
import { CommandDelivery } from './command-delivery.ts'
import { OrderedAcks } from './ordered-acks.ts'
import { SessionState } from './session-state.ts'
import { answerTwinRequest } from './twin-requests.ts'

const MAX_SUBSCRIPTIONS = 16
const QOS_NOT_SUPPORTED = 0x9b
const WILL = textHeader('iothub-MessageType', 'Will')

/**
 * The session of a device. An ordinary session without subscriptions stores its telemetry and its
 * will; all that the device receives comes from the hub.
 */
export class DeviceConnection implements Session, ConnectedDevice {
  readonly expirySeconds: number
  isPresent = false
  readonly #hub: Hub
  readonly #identity: Identity
  readonly #access: Access
  readonly #link: Link
  readonly #state: SessionState
  readonly #telemetry: Telemetry
  readonly #outbox: Outbox
  readonly #commands: CommandDelivery
  readonly #acks = new OrderedAcks()
  #inner: Session | undefined
  /** The chain of promises by which subscriptions and twin requests take effect in order. */
  #work: Promise<void> = Promise.resolve()
  #isEnded = false

  private constructor(hub: Hub, identity: Identity, request: OpenRequest, link: Link) {
    const { deviceId, device, modelId } = identity
    this.expirySeconds = request.expirySeconds
    this.#hub = hub
    this.#identity = identity
    this.#access = request.access
    this.#link = link
    this.#state = new SessionState(hub, identity)
    this.#telemetry = new Telemetry(hub.telemetryTopic, deviceId, device.generationId, modelId)
    this.#outbox = new Outbox(link)
    this.#commands = new CommandDelivery(hub, deviceId, this.#state, request.access, this)
  }

  /** Opens a device's session. Rejects with `Refusal`, or with an error of the cluster. */
  static async open(hub: Hub, identity: Identity, request: OpenRequest, link: Link) {
    const connection = new DeviceConnection(hub, identity, request, link)
    const will = request.will && {
      message: connection.#willOf(request.will.message),
      delaySeconds: 0,
    }
    await hub.readyForDevices()
    const inner = await hub.sessions.open(
      { ...request, cleanStart: true, expirySeconds: 0, will },
      link,
    )
    try {
      connection.isPresent = await connection.#state.begin(request)
    } catch (error) {
      inner.end({ withWill: false })
      throw error
    }
    connection.#inner = inner
    return connection
  }

  start(): void {
    const { connections } = this.#hub
    const { deviceId } = this.#identity
    this.#inner?.start()
    // This runs later, since the link must not be disconnected during its own call.
    this.#inOrder(async () => {
      this.checkDevice()
      this.checkSession()
      if (this.#isEnded) return
      connections.set(deviceId, this)
      this.#commands.start(this.isPresent)
    })
  }

  publish(message: Message, packetId: number, done: Done): void {
    const hub = this.#hub
    const { deviceId, device } = this.#identity
    const request = requestIn(message.topic, deviceId)
    const acknowledge = this.#acks.add(done)
    if (request === undefined) {
      this.#refuse(Reason.notAuthorized, 'a device may publish only to its own topics')
    } else if (message.qos === 2) {
      this.#refuse(QOS_NOT_SUPPORTED, 'IoT Hub has no QoS 2')
    } else if (request.kind === 'telemetry') {
      const shaped = this.#telemetry.shaped(message, request.bag, hub.enqueuedTime())
      if (shaped !== undefined) this.#inner?.publish(shaped, packetId, acknowledge)
      else this.#refuse(Reason.packetTooLarge, `a message has at most ${MAX_MESSAGE_BYTES} bytes`)
    } else {
      const reason = this.#access.refusalToPublish(message, hub.telemetryTopic)
      if (reason !== Reason.success)
        acknowledge(reason, "refused by the rights of the device's creator")
      else if (request.kind === 'answer') {
        hub.methods.answered(deviceId, request.requestId, request.status, message.payload)
        acknowledge(Reason.success)
      } else {
        this.#inOrder(async () => {
          this.offer(await answerTwinRequest(hub, deviceId, device, request, message.payload))
          acknowledge(Reason.success)
        })
      }
    }
  }

  subscribe(wanted: readonly Subscription[], done: (reasons: number[]) => void): void {
    const { subscriptions } = this.#state
    const stored = (reasons: number[]) => {
      done(reasons)
      this.#commands.subscribed(wanted.map(({ filter }) => filter))
    }
    this.#changeSubscriptions(stored, () =>
      wanted.map(({ filter, qos }) => {
        const isFull = subscriptions.size >= MAX_SUBSCRIPTIONS && !subscriptions.has(filter)
        if (isFull) return Reason.quotaExceeded
        const granted = qos === 0 ? 0 : 1
        subscriptions.set(filter, granted)
        return granted
      }),
    )
  }

  unsubscribe(filters: readonly string[], done: (reasons: number[]) => void): void {
    this.#changeSubscriptions(done, () =>
      filters.map((filter) =>
        this.#state.subscriptions.delete(filter) ? Reason.success : Reason.noSubscriptionExisted,
      ),
    )
  }

  acknowledged(packetId: number): void {
    this.#commands.acknowledged(packetId)
  }

  release(_packetId: number, done: Done): void {
    done(Reason.packetIdentifierNotFound)
  }

  /** Nothing is sent with QoS 2, so the packet id is not in flight. */
  received(): void {}

  completed(): void {}

  drained(): void {
    this.#outbox.flush()
    this.#commands.wake()
  }

  end({ withWill }: { readonly withWill: boolean }): void {
    this.#stop()
    const inner = this.#inner
    if (inner === undefined) return
    this.#inner = undefined
    inner.end({ withWill: withWill && this.#isAdmitted })
    this.#state.end().catch((error: unknown) => this.#hub.failed(error))
  }

  get canTakeMore(): boolean {
    return this.#link.canTakeMore
  }

  offer(outgoing: Outgoing): boolean {
    if (!isSubscribed(this.#state.subscriptions, outgoing.topic)) return false
    this.send(outgoing)
    return !this.#isEnded
  }

  send(outgoing: Outgoing): void {
    if (this.#isEnded || this.#outbox.add(outgoing)) return
    this.disconnect(Reason.quotaExceeded, 'the device does not read what it is sent')
  }

  commandArrived(): void {
    this.#commands.wake()
  }

  twinChanged({ generationId, desired, notification }: Twin): void {
    if (notification === null || generationId !== this.#identity.device.generationId) return
    const payload = Buffer.from(JSON.stringify({ ...notification, $version: desired.version }))
    this.offer({ topic: desiredTopic(desired.version), payload })
  }

  checkDevice(): void {
    if (this.#isAdmitted) return
    this.disconnect(Reason.notAuthorized, 'the device was deleted or disabled, or has other keys')
  }

  checkSession(): void {
    if (this.#state.isHeld) return
    this.disconnect(Reason.sessionTakenOver, 'the device has another connection')
  }

  disconnect(reason: number, text: string): void {
    if (this.#isEnded) return
    this.#stop()
    this.#link.disconnect(reason, text)
  }

  get #isAdmitted(): boolean {
    const { deviceId, device, token } = this.#identity
    const current = this.#hub.store.device(deviceId)
    return admits(current, token) && current.generationId === device.generationId
  }

  #willOf(message: Message): Message {
    const request = requestIn(message.topic, this.#identity.deviceId)
    const will = request?.kind === 'telemetry' && this.#telemetry.shaped(message, request.bag, WILL)
    if (will) return will
    throw new Refusal(Reason.notAuthorized, 'the will of a device must be telemetry of its own')
  }

  #changeSubscriptions(done: (reasons: number[]) => void, change: () => number[]): void {
    this.#inOrder(async () => {
      const reasons = change()
      await this.#state.storeSubscriptions()
      if (!this.#isEnded) done(reasons)
    })
  }

  #inOrder(run: () => Promise<void>): void {
    this.#work = this.#work.then(run).catch((error: unknown) => {
      this.#hub.failed(error)
      this.disconnect(Reason.serverUnavailable, 'the state of the device cannot be stored')
    })
  }

  /** Refuses a message by disconnecting, as IoT Hub does. Earlier messages are still stored. */
  #refuse(reason: number, text: string): void {
    this.#inOrder(async () => this.disconnect(reason, text))
  }

  #stop(): void {
    const { connections } = this.#hub
    const { deviceId } = this.#identity
    this.#isEnded = true
    this.#acks.clear()
    this.#commands.stop()
    if (connections.get(deviceId) === this) connections.delete(deviceId)
  }
}
