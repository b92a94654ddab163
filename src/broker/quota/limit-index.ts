import { getOrMake } from '../../base/get-or-make.ts'
import type { ClientQuotaImage } from '../metadata/image.ts'

/**
 * The user or client id in a quota. null is the default for all without a limit of their own, and
 * undefined means that the quota does not depend on this name.
 */
type Name = string | null | undefined

export interface FoundLimit {
  readonly limit: number
  /** The user and client id that share this limit; null if the limit does not depend on them. */
  readonly user: string | null
  readonly clientId: string | null
}

/** Finds the limits of users and client ids, by quota key, user and client id. */
export class LimitIndex {
  readonly #limits = new Map<string, Map<Name, Map<Name, number>>>()

  constructor(quotas: Iterable<ClientQuotaImage>) {
    for (const { entity, limits } of quotas) {
      const user = entity.find(({ type }) => type === 'user')?.name
      const clientId = entity.find(({ type }) => type === 'client-id')?.name
      if (user === undefined && clientId === undefined) continue
      for (const [key, limit] of limits) {
        const byUser = getOrMake(this.#limits, key, () => new Map())
        getOrMake(byUser, user, () => new Map()).set(clientId, limit)
      }
    }
  }

  get isEmpty(): boolean {
    return this.#limits.size === 0
  }

  /** Returns the most specific limit in Kafka's order of precedence: user before client id. */
  find(key: string, user: string, clientId: string): FoundLimit | undefined {
    const byUser = this.#limits.get(key)
    if (byUser === undefined) return undefined
    for (const ofUser of [user, null, undefined]) {
      const byClient = byUser.get(ofUser)
      if (byClient === undefined) continue
      for (const ofClient of [clientId, null, undefined]) {
        const limit = byClient.get(ofClient)
        if (limit === undefined) continue
        return {
          limit,
          user: ofUser === undefined ? null : user,
          clientId: ofClient === undefined ? null : clientId,
        }
      }
    }
    return undefined
  }
}
