import { isAlone } from '../../../../config/node-roles.ts'
import type { OutgoingHttp } from '../../../../env/env.ts'
import { within } from '../../../../env/pause.ts'
import { Targets } from '../../../../security/targets.ts'
import { RefusedWork } from '../../../../services/owners.ts'
import { trustedIn } from '../../../../services/push/trusted.ts'
import { HANDOVER_MS, NodeGroup } from '../../../../services/state/node-group.ts'
import { type DeliveryContext, whyNotPushed } from '../context.ts'
import type { Dispatchers } from '../dispatchers.ts'
import type { Expiry } from '../expiry.ts'
import { isPushed } from '../terms.ts'
import { Pusher } from './pusher.ts'

export async function startPushers(
  context: DeliveryContext,
  dispatchers: Dispatchers,
  expiry: Expiry,
): Promise<Pushers> {
  const { env, config } = context
  const { refuseAddress } = Targets.of(config)
  const http = await env.http.client({ trusted: trustedIn(config), refuseAddress })
  return new Pushers(context, dispatchers, expiry, http)
}

/** Keeps a pusher running for each push subscription that is assigned to this node. */
export class Pushers {
  readonly #context: DeliveryContext
  readonly #dispatchers: Dispatchers
  readonly #expiry: Expiry
  readonly #http: OutgoingHttp
  readonly #isAlone: boolean
  readonly #refused: RefusedWork
  /** The key is the name of the subscription. */
  readonly #pushers = new Map<string, Pusher>()
  /** The pushers and node groups that were stopped and have not ended yet. */
  readonly #ending = new Set<Promise<void>>()
  #nodeGroup: NodeGroup | undefined
  #isClosed = false

  constructor(
    context: DeliveryContext,
    dispatchers: Dispatchers,
    expiry: Expiry,
    http: OutgoingHttp,
  ) {
    this.#context = context
    this.#dispatchers = dispatchers
    this.#expiry = expiry
    this.#http = http
    this.#refused = new RefusedWork(context.env.logger)
    this.#isAlone = isAlone(context.config)
  }

  /** True while a subscription's owner lacks a right. Only a tick notices when it is granted. */
  get isWaiting(): boolean {
    return this.#refused.hasAny
  }

  /** Starts and stops pushers to match the subscriptions in the store. */
  reconcile(): void {
    if (this.#isClosed || this.#context.config.get('ottla.rehearsal')) return
    const all = this.#context.store.subscriptions.all().filter(isPushed)
    if (all.length === 0) this.#leave()
    else if (!this.#isAlone) this.#nodeGroup ??= this.#join()
    const assigned = all.filter(({ name }) => this.#isAlone || this.#nodeGroup?.owns(name))
    const own = this.#refused.without(assigned, (each) => whyNotPushed(this.#context, each))
    const names = new Set(own.map(({ name }) => name))
    for (const [name, pusher] of this.#pushers) {
      if (names.has(name) && !pusher.isStopped) continue
      this.#pushers.delete(name)
      this.#await(pusher.stop())
    }
    for (const subscription of own) {
      if (this.#pushers.has(subscription.name)) continue
      const pusher = new Pusher(this.#context, this.#dispatchers.of(subscription), {
        http: this.#http,
        onDelivered: (latest) => this.#expiry.used(latest),
      })
      this.#pushers.set(subscription.name, pusher)
    }
  }

  /** Looks which nodes are alive, and reassigns the subscriptions. */
  async tick(): Promise<void> {
    await this.#nodeGroup?.refresh()
    this.reconcile()
  }

  async close(): Promise<void> {
    const { machine } = this.#context
    const ended = () => within(machine, HANDOVER_MS, Promise.all(this.#ending), () => undefined)
    this.#isClosed = true
    for (const pusher of this.#pushers.values()) this.#await(pusher.stop())
    await ended()
    this.#http.close()
    this.#leave()
    await ended()
  }

  #await(ending: Promise<void>): void {
    this.#ending.add(ending)
    void ending.then(() => this.#ending.delete(ending))
  }

  #join(): NodeGroup {
    const { client, env, config, machine } = this.#context
    return new NodeGroup({
      client,
      logger: env.logger,
      group: 'ottla-pubsub-push',
      member: String(config.get('node.id')),
      areBrokers: true,
      minSessionMs: config.get('group.min.session.timeout.ms'),
      // Leases keep two nodes that begin at once from sending the same message.
      beganAlone: () => machine.endOfTick(() => this.reconcile()),
    })
  }

  #leave(): void {
    if (this.#nodeGroup !== undefined) this.#await(this.#nodeGroup.close())
    this.#nodeGroup = undefined
  }
}
