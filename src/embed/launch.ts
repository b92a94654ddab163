import { assert } from '../base/assert.ts'
import { Broker } from '../broker/broker.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { EVENT_HUBS } from '../config/event-hubs.ts'
import type { Disk, Env } from '../env/env.ts'
import { packImage, unpackImage } from '../env/memory/disk-image.ts'
import { MemoryDisk } from '../env/memory/memory-disk.ts'
import { NodeDisk } from '../env/node/disk.ts'
import { keptAlive } from '../env/node/kept-alive.ts'
import { NodeNetwork } from '../env/node/network.ts'
import { NodeRandom } from '../env/node/random.ts'
import { openObjectStore } from '../env/node/stores/open-store.ts'
import { limitMemory } from '../launch/memory-limit.ts'
import { startMirroring } from '../launch/mirroring.ts'
import { startSchemaValidator } from '../launch/schema-validation.ts'
import type { RunningServices } from '../launch/service-host.ts'
import { startServices } from '../launch/services.ts'
import type { StartBrokerOptions } from './contract.ts'
import type { Instruments } from './instruments.ts'
import { loggerOf } from './logger.ts'

const MEMORY_DIRECTORY = '/memory'

/** How a broker was started, and whether it can be restarted with other data. */
export interface Launch {
  readonly port: number
  /** Throws if the broker's storage does not support snapshots. */
  snapshot(): Buffer
  /**
   * Stops `broker` and starts another one from the snapshot. If this launch cannot restore, it
   * rejects and leaves `broker` running.
   */
  restart(broker: Broker, snapshot: Buffer): Promise<Broker>
}

/** The `Launch` of a broker that other code starts and stops, so it cannot be restarted. */
export class ForeignLaunch implements Launch {
  readonly port: number
  readonly #disk: Disk
  readonly #dataDirs: readonly string[]

  constructor(port: number, disk: Disk, dataDirs: readonly string[]) {
    this.port = port
    this.#disk = disk
    this.#dataDirs = dataDirs
  }

  snapshot(): Buffer {
    const [directory = '', ...more] = this.#dataDirs
    if (more.length > 0) throw new Error('a snapshot requires a single data directory')
    return snapshotOf(this.#disk, directory)
  }

  async restart(): Promise<Broker> {
    throw new Error('this broker cannot be restored; start another one from the snapshot')
  }
}

/** Builds the config with the ports of the last start. Event Hubs has none before the first. */
type ConfigOf = (port: number, eventHubsPort: number | undefined) => BrokerConfig

/** Starts an embedded broker, and restarts it with other data at the same address. */
export class OwnLaunch implements Launch {
  /** After the start, the port that was bound. */
  port: number
  readonly #instruments: Instruments
  readonly #env: Omit<Env, 'disk'>
  readonly #directory: string
  readonly #configOf: ConfigOf
  #disk: Disk
  #latest: Broker | undefined

  constructor(options: StartBrokerOptions, instruments: Instruments, configOf: ConfigOf) {
    const { storage = 'memory', port = 0, snapshot } = options
    const isMemory = storage === 'memory'
    if (snapshot !== undefined && !isMemory) throw onlyMemory()
    const logger = loggerOf(options)
    this.port = port
    this.#instruments = instruments
    this.#env = {
      clock: instruments.clock,
      random: new NodeRandom(),
      network: new NodeNetwork({ logger }),
      http: instruments.http,
      logger,
    }
    this.#directory = isMemory ? MEMORY_DIRECTORY : storage.dir
    this.#configOf = configOf
    this.#disk = isMemory ? new MemoryDisk(snapshot && unpackImage(snapshot)) : new NodeDisk()
  }

  async start(): Promise<Broker> {
    const eventHubs = this.#latest?.listeners.find(({ name }) => name === EVENT_HUBS)
    const config = this.#configOf(this.port, eventHubs?.port)
    limitMemory(this.#disk, config)
    if (this.#latest === undefined) await this.#instruments.configure(config)
    const starting = Broker.start({
      env: { ...this.#env, disk: this.#disk },
      apis: this.#instruments.apis,
      connectionClock: this.#instruments.machineClock,
      config,
      dataDirs: [this.#directory],
      openObjectStore,
      startMirroring,
      startSchemaValidator,
    })
    const broker = await keptAlive(starting)
    const [listener] = broker.listeners
    if (listener === undefined) {
      await broker.stop()
      throw new Error('the broker has no listener for clients')
    }
    this.port = listener.port
    this.#latest = broker
    return broker
  }

  /** Starts the services, after `start`. They outlive a restart, and so do their addresses. */
  startServices(): Promise<RunningServices> {
    const broker = () => {
      assert(this.#latest !== undefined, 'services start after their broker')
      return this.#latest
    }
    return startServices({
      env: { ...this.#env, disk: this.#disk },
      config: broker().context.config,
      connectionClock: this.#instruments.machineClock,
      broker,
    })
  }

  snapshot(): Buffer {
    return snapshotOf(this.#disk, this.#directory)
  }

  async restart(broker: Broker, snapshot: Buffer): Promise<Broker> {
    if (!(this.#disk instanceof MemoryDisk)) throw onlyMemory()
    const disk = new MemoryDisk(unpackImage(snapshot))
    this.#instruments.faults.release(broker.context)
    await broker.stop('alone')
    this.#disk = disk
    return this.start()
  }
}

/**
 * Copies the files of a memory disk. Every acknowledged byte has been written, so a copy at any
 * moment is what a broker killed at that moment would find. The paths become those of an embedded
 * broker.
 */
function snapshotOf(disk: Disk, directory: string): Buffer {
  if (!(disk instanceof MemoryDisk)) throw onlyMemory()
  const files = [...disk.image(directory)].map(
    ([path, content]) => [MEMORY_DIRECTORY + path, content] as const,
  )
  return packImage(new Map(files))
}

function onlyMemory(): Error {
  return new Error(
    'snapshots require memory storage; a directory can be copied after its broker is closed',
  )
}
