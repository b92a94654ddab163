import type { Timer } from '../../../../env/env.ts'
import { HttpError } from '../../../../http/http-error.ts'
import { clientName } from '../../../../http/listener-security.ts'
import { CodedError } from '../../errors.ts'
import type { Gateway } from '../../gateway.ts'
import type { Call } from '../call.ts'
import { Instance, type InstanceSettings } from './instance.ts'

interface Entry {
  readonly key: string
  readonly instance: Instance
  /** The user and the address that created the instance. */
  readonly creator: string
  /** The number of the instance's requests that are in progress. */
  requests: number
  expiry: Timer | undefined
}

/** How long a deleted instance gets for its last commit and for leaving the group. */
const DELETE_MS = 10_000
const STOP_MS = 2_000
/** After this time, the coordinator has presumably heard of a new member. */
const JOIN_MS = 50

/** The consumer instances of this node. Their names are separate for each user. */
export class Instances {
  readonly #gateway: Gateway
  readonly #entries = new Map<string, Entry>()

  constructor(gateway: Gateway) {
    this.#gateway = gateway
  }

  /** Throws `HttpError`. */
  add(call: Call, settings: InstanceSettings): void {
    const { groupId, name } = settings
    const key = keyOf(call, groupId, name)
    if (this.#entries.has(key)) {
      throw new CodedError(40902, `the group ${groupId} already has a consumer instance ${name}`)
    }
    const creator = clientName(call.user, call.request)
    this.#mustHaveRoom(creator)
    const instance = new Instance(this.#gateway, settings)
    const entry: Entry = { key, instance, creator, requests: 0, expiry: undefined }
    this.#entries.set(key, entry)
    this.#expireLater(entry)
  }

  /** Runs `use` with the instance in the path, which does not expire meanwhile. */
  async with<Result>(call: Call, use: (instance: Instance) => Promise<Result>): Promise<Result> {
    const entry = this.#entryOf(call)
    entry.expiry?.cancel()
    entry.requests++
    try {
      return await use(entry.instance)
    } catch (error) {
      // If the instance was deleted meanwhile, the error is only that of its closed connections.
      throw this.#entries.get(entry.key) === entry ? error : unknown(call)
    } finally {
      if (--entry.requests === 0 && this.#entries.get(entry.key) === entry) this.#expireLater(entry)
    }
  }

  delete(call: Call): Promise<void> {
    return this.#close(this.#entryOf(call), DELETE_MS)
  }

  /** Makes the group's instances send a heartbeat soon, so that they rejoin without delay. */
  announceRebalance(groupId: string): void {
    this.#gateway.client.world.clock.after(JOIN_MS, () => {
      for (const { instance } of this.#entries.values()) {
        if (instance.settings.groupId === groupId) instance.hurry()
      }
    })
  }

  /** Drops all instances after a restore, since their offsets are of the data that was replaced. */
  forget(): void {
    for (const { instance, expiry } of this.#entries.values()) {
      expiry?.cancel()
      instance.abandon()
    }
    this.#entries.clear()
  }

  async close(): Promise<void> {
    await Promise.all([...this.#entries.values()].map((entry) => this.#close(entry, STOP_MS)))
  }

  #entryOf(call: Call): Entry {
    const { group = '', instance = '' } = call.path
    const entry = this.#entries.get(keyOf(call, group, instance))
    if (entry === undefined) throw unknown(call)
    return entry
  }

  #mustHaveRoom(creator: string): void {
    const key = 'ottla.http.max.consumer.instances'
    const max = this.#gateway.context.config.get(key)
    const share = Math.ceil(max * 0.9)
    if (this.#entries.size < share) return
    const own = [...this.#entries.values()].filter((each) => each.creator === creator).length
    if (own < share && this.#entries.size < max) return
    const count = own < share ? `this node has ${max}` : `you have ${own}`
    const reason = `${count} consumer instances, which is the limit; delete some, or raise ${key}`
    throw new HttpError(503, reason, { 'retry-after': '10' })
  }

  #expireLater(entry: Entry): void {
    const { env, config } = this.#gateway.context
    const idleMs = config.get('ottla.http.consumer.instance.timeout.ms')
    entry.expiry = env.clock.after(idleMs, () => void this.#close(entry, DELETE_MS))
  }

  async #close({ key, instance, expiry }: Entry, limitMs: number): Promise<void> {
    this.#entries.delete(key)
    expiry?.cancel()
    await instance.close(limitMs)
    if (this.#entries.size > 0) this.announceRebalance(instance.settings.groupId)
  }
}

function keyOf({ user }: Call, groupId: string, name: string): string {
  return JSON.stringify([user.principal, groupId, name])
}

function unknown({ path: { group, instance } }: Call): CodedError {
  const reason = `the group ${group} has no consumer instance ${instance} of yours on this node`
  return new CodedError(40403, `${reason}; it may have expired`)
}
