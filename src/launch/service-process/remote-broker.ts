import { applyBrokerConfigs } from '../../broker/metadata/broker-configs.ts'
import type { AclImage, ClientQuotaImage } from '../../broker/metadata/image.ts'
import { type Charge, ClientQuotas } from '../../broker/quota/client-quotas.ts'
import { TlsListeners } from '../../broker/server/tls-listeners.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { readConfigFileAsync } from '../../env/node/disk/config-file.ts'
import { connectPrivately } from '../../env/node/process/private-port.ts'
import { othersTurn } from '../../env/pause.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import type { LocalBroker } from '../local-broker.ts'
import type { PasswordUsers } from '../password-users.ts'
import type { Calls } from './calls.ts'
import { sendingSums } from './charge-sums.ts'
import {
  type BrokerFunctions,
  type BrokerState,
  type MetadataChanges,
  type ServiceFunctions,
  type Start,
  withChanges,
} from './contract.ts'

export interface RemoteBrokerOptions extends Pick<Start, 'host' | 'address'> {
  readonly calls: Calls<BrokerFunctions, ServiceFunctions>
  /** The configuration of this process, to which the broker's dynamic configs are applied. */
  readonly config: BrokerConfig
  readonly clock: Clock
  readonly logger: Logger
}

/** The broker as the process of its services sees it: copies of its state, and calls for logins. */
export class RemoteBroker implements LocalBroker {
  readonly #options: RemoteBrokerOptions
  readonly #quotas: ClientQuotas
  readonly #tls: TlsListeners
  #acls: ReadonlyMap<string, AclImage> = new Map()
  #clientQuotas: ReadonlyMap<string, ClientQuotaImage> = new Map()
  #brokerConfigs: ReadonlyMap<string, ReadonlyMap<string, string>> = new Map()
  readonly #topics = new Map<string, object>()
  #users: PasswordUsers
  #incarnationId: string | undefined
  #whyNotReady: readonly string[] = []
  /** The access keys that are known to exist. It is replaced with each change of the metadata. */
  #accessKeys = new Set<string>()

  constructor(options: RemoteBrokerOptions) {
    const { calls, config, clock, logger } = options
    this.#options = options
    this.#quotas = new ClientQuotas(config, clock)
    this.#quotas.onCharge = sendingSums(clock, (charges) => calls.tell('charge', charges))
    this.#tls = new TlsListeners({ clock, config, logger, readFile: readConfigFileAsync })
  }

  /** Applies the broker's state, which arrives several times a second, even without a change. */
  update({ metadata, users, whyNotReady }: BrokerState): void {
    this.#users = users && withChanges(this.#users ?? new Map(), users)
    this.#whyNotReady = whyNotReady
    if (metadata !== undefined) this.#apply(metadata)
    this.#tls.sweep(this.#options.clock.monotonicMs())
  }

  #apply({ acls, clientQuotas, brokerConfigs, topics, incarnationId }: MetadataChanges): void {
    this.#acls = withChanges(this.#acls, acls)
    this.#clientQuotas = withChanges(this.#clientQuotas, clientQuotas)
    this.#quotas.setLimits(this.#clientQuotas)
    this.#incarnationId = incarnationId
    this.#accessKeys = new Set()
    for (const [name, exists] of topics) {
      if (exists) this.#topics.set(name, {})
      else this.#topics.delete(name)
    }
    if (brokerConfigs.length === 0) return
    this.#brokerConfigs = withChanges(this.#brokerConfigs, brokerConfigs)
    const { config } = this.#options
    // Nothing is logged here, since the broker has already logged the values that it ignores.
    const node = { brokerId: config.get('node.id'), logger: quietLogger }
    applyBrokerConfigs({ brokerConfigs: this.#brokerConfigs }, config, node)
  }

  charge(charges: readonly Charge[]): void {
    this.#quotas.add(charges)
  }

  /**
   * Waits for a turn of the event loop. The broker sends a change before it confirms it, so the
   * message arrives before any later request, though this process may read the request first.
   */
  readonly caughtUp = () => othersTurn(this.#options.clock)

  readonly host = () => this.#options.host
  readonly connect = () => connectPrivately(this.#options.address)
  readonly incarnationId = () => this.#incarnationId
  readonly whyNotReady = () => this.#whyNotReady
  readonly topicVersion = (name: string) => this.#topics.get(name)
  readonly acls = () => this.#acls
  readonly users = () => this.#users
  readonly usersVersion = () => [this.#accessKeys]
  readonly quotaOf = (user: string, clientId: string) => this.#quotas.usageOf(user, clientId)

  readonly openWithTlsOf: LocalBroker['openWithTlsOf'] = (listener, open) =>
    this.#tls.open(listener, open)

  readonly authenticate: LocalBroker['authenticate'] = (...args) =>
    this.#options.calls.call('authenticate', ...args)

  readonly signerOf: LocalBroker['signerOf'] = (...args) =>
    this.#options.calls.call('signerOf', ...args)

  /** Caches keys that exist. A stale entry only changes an error text, as `signerOf` decides. */
  async hasAccessKey(listener: string, keyId: string): Promise<boolean> {
    const [known, name] = [this.#accessKeys, `${listener} ${keyId}`]
    if (known.has(name)) return true
    const exists = await this.#options.calls.call('hasAccessKey', listener, keyId)
    if (exists) known.add(name)
    return exists
  }
}
