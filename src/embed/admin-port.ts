import type { Broker } from '../broker/broker.ts'
import type { TopicToCreate } from '../config/create-topics.ts'
import type { Env } from '../env/env.ts'
import { NodeClock } from '../env/node/clock.ts'
import { type HttpPort, type HttpPortOptions, openHttpPort } from '../http/http-port.ts'
import type { WhyNotReady } from '../launch/probes.ts'
import type { RunningServices } from '../launch/service-host.ts'
import { adminApi } from './admin-api.ts'
import { AdminBrokers } from './admin-brokers.ts'
import { Instruments } from './instruments.ts'
import { ForeignLaunch } from './launch.ts'
import { RunningBroker } from './running-broker.ts'
import { startBroker } from './start-broker.ts'

export interface AdministeredBroker {
  readonly broker: Broker
  readonly env: Env
  readonly dataDirs: readonly string[]
  readonly services: RunningServices
  /** Those that were given at the start. */
  readonly topics: readonly TopicToCreate[]
}

/** An HTTP port with which tests in other processes control the broker. */
export class AdminPort {
  /** The broker must be started with these instruments. */
  readonly instruments = new Instruments(new NodeClock())
  readonly #port: number
  /** Requests wait for it, so that a test which has found the port open may go ahead. */
  readonly #served: Promise<void>
  #isServed: () => void = () => undefined
  #brokers: AdminBrokers | undefined
  #http: HttpPort | undefined

  constructor(port: number) {
    this.#port = port
    this.#served = new Promise((resolve) => {
      this.#isServed = resolve
    })
  }

  /** Resolves to the URL. Rejects with `NetworkError` if the port is not available. */
  async open(
    env: Pick<Env, 'http' | 'logger'>,
    options: Omit<HttpPortOptions, 'port'>,
    whyNotReady: WhyNotReady,
  ): Promise<string> {
    const api = adminApi(() => this.#served.then(() => this.#brokers), whyNotReady)
    this.#http = await openHttpPort(env, api, { ...options, port: this.#port })
    return this.#http.url
  }

  serve({ broker, env, dataDirs, services, topics }: AdministeredBroker): void {
    const { host = '127.0.0.1', port = 0 } = broker.listeners[0] ?? {}
    const launch = new ForeignLaunch(port, env.disk, dataDirs)
    const { instruments } = this
    const declared = {
      topics: topics.map(({ name, partitionCount: partitions, configs: configEntries }) => {
        return { name, partitions, configEntries }
      }),
    }
    this.#brokers = new AdminBrokers(
      new RunningBroker({ broker, launch, instruments, host, services, declared }),
      startBroker,
    )
    this.#isServed()
  }

  /** From now on, only probes are answered. */
  async stopServing(): Promise<void> {
    const brokers = this.#brokers
    this.#brokers = undefined
    await brokers?.close()
  }

  async close(): Promise<void> {
    await this.#http?.close()
  }
}
