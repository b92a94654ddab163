import { pino } from 'pino'
import { Broker } from '../../src/broker/broker.ts'
import { BrokerConfig, type BrokerKey } from '../../src/config/broker-config.ts'
import { clusterSettings, type Membership } from '../../src/config/cluster-nodes.ts'
import { ControllableNetwork } from '../../src/env/controllable/network.ts'
import type { Clock, Listener, Network, Timer } from '../../src/env/env.ts'
import { NodeClock } from '../../src/env/node/clock.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { NodeRandom } from '../../src/env/node/random.ts'
import { openObjectStore } from '../../src/env/node/stores/open-store.ts'
import { PauseAwareClock } from '../../src/env/pause-aware-clock.ts'
import { LoopScheduler } from '../../src/env/scheduler.ts'
import { startMirroring } from '../../src/launch/mirroring.ts'
import { startSchemaValidator } from '../../src/launch/schema-validation.ts'
import { noHttp } from '../no-http.ts'
import { SimulatedDisk } from '../sim/disk.ts'

const logger = pino({ level: process.env['OTTLA_TEST_LOG'] ?? 'silent' })

/** Short timeouts and few partitions, so that failures are detected quickly. */
const SETTINGS: Partial<Record<BrokerKey, string>> = {
  'broker.heartbeat.interval.ms': '200',
  'broker.session.timeout.ms': '2000',
  'controller.quorum.election.timeout.ms': '500',
  'controller.quorum.fetch.timeout.ms': '1500',
  'group.initial.rebalance.delay.ms': '0',
  'group.min.session.timeout.ms': '1000',
  'offsets.topic.num.partitions': '3',
}

/** A clock whose timers stop firing after `stop`. */
class MortalClock implements Clock {
  readonly scheduler = new LoopScheduler(this)
  readonly #inner = new PauseAwareClock(new NodeClock())
  #alive = true

  now(): number {
    return this.#inner.now()
  }

  monotonicMs(): number {
    return this.#inner.monotonicMs()
  }

  after(delayMs: number, run: () => void): Timer {
    return this.#inner.after(delayMs, () => this.#alive && run())
  }

  endOfTick(run: () => void): void {
    this.#inner.endOfTick(() => this.#alive && run())
  }

  stop(): void {
    this.#alive = false
  }
}

/** The real network of a process that can crash, which frees its ports. */
class MortalNetwork {
  readonly #controllable = new ControllableNetwork(new NodeNetwork({ logger }))
  readonly #listeners: Listener[] = []

  get seen(): Network {
    return {
      connect: (...target) => this.#controllable.connect(...target),
      listen: async (host, port, accept, tls) => {
        const listener = await this.#controllable.listen(host, port, accept, tls)
        this.#listeners.push(listener)
        return listener
      },
    }
  }

  async die(): Promise<void> {
    this.#controllable.cut()
    await Promise.all(this.#listeners.map((listener) => listener.close()))
  }
}

/** A node on real sockets that can be stopped and lose power. */
export class Machine {
  readonly id: number
  /** Address for clients. */
  readonly address: string
  disk: SimulatedDisk
  readonly #config: BrokerConfig
  #clock = new MortalClock()
  #network = new MortalNetwork()
  #broker: Broker | undefined
  /** Errors with which processes exited. */
  readonly failures: Error[] = []

  constructor(plan: Membership, id: number, settings: Partial<Record<BrokerKey, string>> = {}) {
    const node = plan.nodes.find((one) => one.id === id)
    if (node === undefined) throw new Error(`there is no node ${id} in the plan`)
    this.id = id
    this.address = `${node.host}:${node.port}`
    this.disk = new SimulatedDisk({ seed: id })
    this.#config = BrokerConfig.of({
      ...Object.fromEntries(clusterSettings(plan, node).map(({ key, value }) => [key, value])),
      ...SETTINGS,
      ...settings,
    })
  }

  /** Undefined while no process runs. */
  get broker(): Broker | undefined {
    return this.#broker
  }

  async start(): Promise<void> {
    const clock = new MortalClock()
    const network = new MortalNetwork()
    this.#clock = clock
    this.#network = network
    const broker = await Broker.start({
      openObjectStore,
      startMirroring,
      startSchemaValidator,
      clusterClock: clock,
      env: {
        clock,
        random: new NodeRandom(),
        disk: this.disk,
        http: noHttp,
        network: network.seen,
        logger: logger.child({ node: this.id }),
      },
      config: this.#config,
      dataDirs: ['/data'],
    })
    this.#broker = broker
    void broker.failed.then((error) => {
      if (this.#broker === broker) this.failures.push(error)
    })
  }

  async stop(): Promise<void> {
    const broker = this.#broker
    this.#broker = undefined
    await broker?.stop()
  }

  /** Ends the process without a shutdown, and loses data that was not synced. */
  async cutPower(): Promise<void> {
    this.#broker = undefined
    this.#clock.stop()
    this.disk.cutPower()
    await this.#network.die()
  }

  /** Like `cutPower`, and the machine gets an empty disk. */
  async loseDisk(): Promise<void> {
    await this.cutPower()
    this.disk = new SimulatedDisk({ seed: this.id })
  }
}
