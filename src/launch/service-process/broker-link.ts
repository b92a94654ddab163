import type { Broker } from '../../broker/broker.ts'
import type { ClusterImage } from '../../broker/metadata/image.ts'
import { ControllableClock } from '../../env/controllable/clock.ts'
import { ControllableNetwork } from '../../env/controllable/network.ts'
import type { Clock } from '../../env/env.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { AUDIT } from '../../security/audit-log.ts'
import { brokerInProcess, type LocalBroker } from '../local-broker.ts'
import type { NodeOfServices } from '../node-of-services.ts'
import type { PasswordUsers } from '../password-users.ts'
import type { Calls } from './calls.ts'
import { sendingSums } from './charge-sums.ts'
import {
  type BrokerFunctions,
  type BrokerState,
  changesOf,
  type MetadataChanges,
  type ServiceFunctions,
  type Start,
} from './contract.ts'
import { fieldsOf, isAudit } from './log-lines.ts'

export type CallsToServices = Calls<ServiceFunctions, BrokerFunctions>

/**
 * The broker's side of `RemoteBroker`. It sends each change at once, and answers the calls of the
 * services. It never waits for them, so a process that hangs holds up no client of the broker.
 */
export class BrokerLink {
  readonly functions: BrokerFunctions
  readonly #node: NodeOfServices
  readonly #clock: Clock
  readonly #local: LocalBroker
  #calls: CallsToServices | undefined
  #followed: Broker | undefined
  #sent: ClusterImage | undefined
  #sentUsers: PasswordUsers
  #unfollow: (() => void)[] = []

  constructor(node: NodeOfServices, clock: Clock) {
    const { env, broker } = node
    this.#node = node
    this.#clock = clock
    this.#local = brokerInProcess(broker, clock, env.random)
    const { authenticate, hasAccessKey, signerOf } = this.#local
    const audit = env.logger.child({ name: AUDIT })
    this.functions = {
      authenticate,
      hasAccessKey,
      signerOf,
      charge: (charges) => broker().quotas.add(charges),
      log: (level, json, message) => {
        const fields = fieldsOf(json)
        if (isAudit(fields)) audit[level]({ ...fields, name: undefined }, message)
        else env.logger[level](fields, message)
      },
      warn,
    }
  }

  /** Returns all that a new process must know. The changes follow until `detach`. */
  attach(calls: CallsToServices): Pick<Start, 'host' | 'state' | 'clock'> {
    const { clock, network } = this.#node.env
    this.#calls = calls
    this.#sent = undefined
    this.#sentUsers = undefined
    if (network instanceof ControllableNetwork) {
      this.#unfollow.push(network.onChange(() => this.update()))
    }
    const testClock = clock instanceof ControllableClock ? clock : undefined
    if (testClock !== undefined) {
      // If the call fails, the process has ended, and so has no next timer.
      const never = () => Number.POSITIVE_INFINITY
      this.#unfollow.push(testClock.lead((state) => calls.call('followClock', state).catch(never)))
    }
    return { host: this.#local.host(), state: this.#state(), clock: testClock?.state }
  }

  detach(): void {
    this.#calls = undefined
    for (const unfollow of this.#unfollow.splice(0)) unfollow()
  }

  update(): void {
    this.#calls?.tell('update', this.#state())
  }

  #state(): BrokerState {
    const { env, broker: current } = this.#node
    const broker = current()
    if (broker !== this.#followed) this.#follow(broker)
    const [sentUsers, users] = [this.#sentUsers, this.#local.users()]
    this.#sentUsers = users
    return {
      metadata: this.#changesUpTo(broker.context.metadata.current),
      users: users && changesOf(sentUsers, users),
      whyNotReady: broker.whyNotReady(),
      logLevel: env.logger.level,
      isCut: env.network instanceof ControllableNetwork && env.network.isCut,
      roomBytes: this.#node.config.memory.roomForServices,
    }
  }

  #follow(broker: Broker): void {
    this.#followed = broker
    broker.context.metadata.subscribe(() => this.update())
    broker.quotas.onCharge = sendingSums(this.#clock, (sums) => this.#calls?.tell('charge', sums))
  }

  #changesUpTo(image: ClusterImage): MetadataChanges | undefined {
    const sent = this.#sent
    if (image === sent) return undefined
    this.#sent = image
    const topics = changesOf(sent?.topicsByName, image.topicsByName)
    return {
      acls: changesOf(sent?.acls, image.acls),
      clientQuotas: changesOf(sent?.clientQuotas, image.clientQuotas),
      brokerConfigs: changesOf(sent?.brokerConfigs, image.brokerConfigs),
      topics: topics.map(([name, topic]) => [name, topic && true]),
      incarnationId: this.#local.incarnationId(),
    }
  }
}
