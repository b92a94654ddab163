import type { MetadataImage } from '../metadata/metadata-image.ts'

interface Session {
  readonly brokerEpoch: number
  lastContactMs: number
  metadataOffset: number
  /** Metadata offset that all other brokers must have applied before this one may stop. */
  shutdownOffset: number | undefined
}

/**
 * Records when the active controller last heard from each broker. This state is not
 * replicated: a new controller gives all brokers a full session timeout to contact it.
 */
export class BrokerSessions {
  readonly #sessions = new Map<number, Session>()

  /** Starts a session for each broker that is in service. */
  begin(image: MetadataImage, nowMs: number): void {
    this.#sessions.clear()
    for (const { brokerId, brokerEpoch, fenced } of image.brokers.values()) {
      if (!fenced) this.#open(brokerId, brokerEpoch, nowMs)
    }
  }

  heard(brokerId: number, brokerEpoch: number, metadataOffset: number, nowMs: number): void {
    const known = this.#sessions.get(brokerId)
    const session =
      known?.brokerEpoch === brokerEpoch ? known : this.#open(brokerId, brokerEpoch, nowMs)
    session.lastContactMs = nowMs
    session.metadataOffset = metadataOffset
  }

  isAlive(brokerId: number, nowMs: number, timeoutMs: number): boolean {
    const session = this.#sessions.get(brokerId)
    return session !== undefined && nowMs - session.lastContactMs <= timeoutMs
  }

  wasHeardSince(brokerId: number, sinceMs: number): boolean {
    return (this.#sessions.get(brokerId)?.lastContactMs ?? Number.NEGATIVE_INFINITY) > sinceMs
  }

  /**
   * Returns the brokers in service whose session has expired. Brokers without a session get a new
   * one.
   */
  expired(image: MetadataImage, nowMs: number, timeoutMs: number): number[] {
    const expired: number[] = []
    for (const { brokerId, brokerEpoch, fenced } of image.brokers.values()) {
      if (fenced) continue
      if (!this.#sessions.has(brokerId)) this.#open(brokerId, brokerEpoch, nowMs)
      else if (!this.isAlive(brokerId, nowMs, timeoutMs)) expired.push(brokerId)
    }
    return expired
  }

  /**
   * Extends all sessions after this process was suspended: the brokers could not reach it during
   * that time.
   */
  forgive(pausedMs: number): void {
    for (const session of this.#sessions.values()) session.lastContactMs += pausedMs
  }

  /**
   * Reports whether all other brokers in service know the new leaders of the partitions that this
   * one has led.
   */
  othersHaveSeenShutdown(image: MetadataImage, brokerId: number): boolean {
    const session = this.#sessions.get(brokerId)
    if (session === undefined) return false
    session.shutdownOffset ??= image.offset
    const { shutdownOffset } = session
    for (const { brokerId: other, fenced, inControlledShutdown } of image.brokers.values()) {
      if (other === brokerId || fenced || inControlledShutdown) continue
      if ((this.#sessions.get(other)?.metadataOffset ?? -1) < shutdownOffset) return false
    }
    return true
  }

  #open(brokerId: number, brokerEpoch: number, nowMs: number): Session {
    const unseen = { metadataOffset: -1, shutdownOffset: undefined }
    const session = { brokerEpoch, lastContactMs: nowMs, ...unseen }
    this.#sessions.set(brokerId, session)
    return session
  }
}
