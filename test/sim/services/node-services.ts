// The only file of the simulation that imports the code of services.
import type { Broker } from '../../../src/broker/broker.ts'
import type { BrokerConfig } from '../../../src/config/broker-config.ts'
import type { Clock, Http, Network, Socket, StartWorker } from '../../../src/env/env.ts'
import { startServices } from '../../../src/launch/services.ts'
import { answerTo } from '../../../src/services/schemas/answer-job.ts'
import type { SimBroker } from '../broker.ts'
import { SimClock } from '../clock.ts'
import { SimLogger } from '../logger.ts'
import type { SimInternet } from '../network.ts'
import type { SeededRandom } from '../seeded-random.ts'
import type { World } from '../world.ts'
import { bodyOf, simHttp } from './http.ts'

/** The process with the services of a node. It ends with its broker, and may also end alone. */
export class NodeServices {
  readonly logger: SimLogger
  /** Wraps the HTTP of the services to inject a bug. */
  httpSeenBy: (http: Http, clock: Clock) => Http = (http) => http
  readonly #world: World
  readonly #internet: SimInternet
  readonly #machine: SimBroker
  readonly #name: string
  readonly #random: SeededRandom
  #running: { readonly broker: Broker; readonly config: BrokerConfig } | undefined
  #kill: (() => void) | undefined

  constructor(world: World, internet: SimInternet, machine: SimBroker) {
    this.#world = world
    this.#internet = internet
    this.#machine = machine
    this.#name = `${machine.name} (services)`
    this.#random = world.random.fork()
    this.logger = new SimLogger(() => world.nowMs)
    machine.onUp = (broker, config) => {
      this.#running = { broker, config }
      this.start()
    }
    machine.onEnd = () => {
      this.#running = undefined
      this.crash()
    }
  }

  /** Does nothing while they run, or while the broker does not. */
  start(): void {
    // In an event of its own, so that no two starts load code at the same time.
    this.#world.schedule(0, `${this.#name} starts`, () => {
      if (this.#kill !== undefined || this.#running === undefined) return
      const { broker, config } = this.#running
      this.#world.hold(this.#start(broker, config), `the start of ${this.#name}`)
    })
  }

  /** Ends them without a shutdown: none of their code runs again. */
  crash(): void {
    this.#world.note(`${this.#name} crashes`)
    this.#kill?.()
    this.#kill = undefined
  }

  async #start(broker: Broker, config: BrokerConfig): Promise<void> {
    const clock = new SimClock(this.#world, this.#name)
    const toBroker = new Set<Socket>()
    let isAlive = true
    this.#kill = () => {
      isAlive = false
      clock.stop()
      this.#internet.kill(this.#name)
      for (const socket of toBroker) socket.destroy()
    }
    broker.connect = () => {
      const socket = Object.getPrototypeOf(broker).connect.call(broker)
      toBroker.add(socket)
      return closingSilently(socket, () => isAlive)
    }
    const network = mortal(this.#internet.networkOf(this.#name), () => isAlive)
    const http = this.httpSeenBy(loadingEarly(simHttp(network, clock)), clock)
    const { disk } = this.#machine
    const env = { clock, network, http, disk, random: this.#random.fork(), logger: this.logger }
    const startWorker = schemaWorker(clock, this.#random.fork())
    await startServices({ env, config, broker: () => broker, startWorker })
  }
}

/** A process that has ended does not hear that its connection in memory has closed. */
function closingSilently(socket: Socket, isAlive: () => boolean): Socket {
  const start = socket.start.bind(socket)
  socket.start = (receiver) =>
    start({
      readTarget: () => receiver.readTarget(),
      received: (length) => receiver.received(length),
      drained: () => receiver.drained(),
      closed: (error) => isAlive() && receiver.closed(error),
    })
  return socket
}

/** Nor does it hear how its attempts to connect have ended. */
function mortal(network: Network, isAlive: () => boolean): Network {
  return {
    listen: network.listen,
    connect: (...given) =>
      new Promise((resolve, reject) => {
        network.connect(...given).then(
          (socket) => (isAlive() ? resolve(socket) : socket.destroy()),
          (error) => isAlive() && reject(error),
        )
      }),
  }
}

/**
 * A port may load code with its first request, as Pub/Sub does for REST. That takes real time, so
 * each port gets a request for nothing during the start, while virtual time stands still.
 */
function loadingEarly(http: Http): Http {
  const listen: Http['listen'] = async (options) => {
    await options.respond({
      method: 'GET',
      path: '/nothing',
      query: new URLSearchParams(),
      isHttp2: false,
      header: (name) => (name === 'host' ? options.host : undefined),
      rawHeaders: ['host', options.host],
      certificate: undefined,
      remoteAddress: options.host,
      body: bodyOf(Buffer.alloc(0)),
      isComplete: true,
      onClose: (run) => run(),
    })
    return http.listen(options)
  }
  return { ...http, listen }
}

/** Does the work of a schema worker in this process, after a virtual delay. */
function schemaWorker(clock: Clock, random: SeededRandom): StartWorker {
  return (script, { heard }) => {
    if (script !== 'schema-worker.js') throw new Error(`${script} is not simulated`)
    let isEnded = false
    const say = (message: unknown, maxMs: number) =>
      clock.after(random.below(maxMs), () => isEnded || heard(structuredClone(message)))
    say({ kind: 'ready' }, 100)
    return {
      tell: (job) => say(answerTo(structuredClone(job) as Parameters<typeof answerTo>[0]), 10),
      keepProcessAlive: () => undefined,
      end: () => {
        isEnded = true
      },
    }
  }
}
