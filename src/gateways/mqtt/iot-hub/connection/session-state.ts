import type { Cursor } from '../../../../services/state/follower.ts'
import { Reason } from '../../model/reasons.ts'
import { type OpenRequest, Refusal } from '../../model/sessions.ts'
import type { Identity } from '../devices/tokens.ts'
import type { Hub } from '../hub.ts'
import type { DeviceSession } from '../state/stored.ts'

/**
 * The stored session of a device, as one connection changes it. The SDK for Node.js connects again
 * with each new token and does not subscribe again, so subscriptions must be known to every node.
 */
export class SessionState {
  readonly subscriptions = new Map<string, 0 | 1>()
  readonly #hub: Hub
  readonly #identity: Identity
  readonly #connection: NonNullable<DeviceSession['connection']>

  constructor(hub: Hub, identity: Identity) {
    this.#hub = hub
    this.#identity = identity
    this.#connection = { id: hub.nextConnectionId(), ...hub.holder }
  }

  /** False once another connection has the session. */
  get isHeld(): boolean {
    return this.#isOwn(this.#hub.store.session(this.#identity.deviceId))
  }

  /** Takes the session over. Resolves to whether there was one to resume. */
  async begin({ cleanStart, expirySeconds }: OpenRequest): Promise<boolean> {
    const { store, context } = this.#hub
    const { deviceId, device, modelId } = this.#identity
    const { generationId } = device
    let isResumed = false
    const session = await store.change('session', deviceId, (stored) => {
      if (store.device(deviceId)?.generationId !== generationId) {
        throw new Refusal(Reason.notAuthorized, 'the device was deleted')
      }
      const last = stored?.generationId === generationId ? stored : undefined
      isResumed = !cleanStart && last?.isPersistent === true
      return {
        generationId,
        connection: this.#connection,
        changedAtMs: context.env.clock.now(),
        isPersistent: expirySeconds > 0,
        subscriptions: (isResumed && last?.subscriptions) || [],
        completed: last?.completed ?? null,
        dropped: last?.dropped,
        modelId,
      }
    })
    for (const [filter, qos] of session?.subscriptions ?? []) this.subscriptions.set(filter, qos)
    return isResumed
  }

  storeSubscriptions(): Promise<unknown> {
    const subscriptions = [...this.subscriptions]
    return this.#changeOwn((session) =>
      String(subscriptions) === String(session.subscriptions)
        ? undefined
        : { ...session, subscriptions },
    )
  }

  /**
   * Stores which commands are completed, even if another connection has taken the session. `cursor`
   * is called just before the write.
   */
  storeCompleted(cursor: () => Cursor): Promise<unknown> {
    const { deviceId, device } = this.#identity
    return this.#hub.store.change('session', deviceId, (session) => {
      if (session?.generationId !== device.generationId) return undefined
      const { topicId, offsets } = cursor()
      const furthest =
        session.completed?.topicId === topicId ? { ...session.completed.offsets } : {}
      for (const [partition, offset] of Object.entries(offsets)) {
        furthest[Number(partition)] = Math.max(offset, furthest[Number(partition)] ?? 0)
      }
      return { ...session, completed: { topicId, offsets: furthest } }
    })
  }

  storeDropped(count: number): Promise<unknown> {
    const { deviceId, device } = this.#identity
    return this.#hub.store.change('session', deviceId, (session) =>
      session?.generationId === device.generationId
        ? { ...session, dropped: (session.dropped ?? 0) + count }
        : undefined,
    )
  }

  end(): Promise<unknown> {
    const changedAtMs = this.#hub.context.env.clock.now()
    return this.#changeOwn((session) => ({ ...session, connection: null, changedAtMs }))
  }

  #changeOwn(change: (session: DeviceSession) => DeviceSession | undefined): Promise<unknown> {
    return this.#hub.store.change('session', this.#identity.deviceId, (session) =>
      session !== undefined && this.#isOwn(session) ? change(session) : undefined,
    )
  }

  #isOwn(session: DeviceSession | undefined): boolean {
    const { id, incarnation } = this.#connection
    return session?.connection?.id === id && session.connection.incarnation === incarnation
  }
}
