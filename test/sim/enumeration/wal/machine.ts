import type { Disk } from '../../../../src/env/env.ts'
import type { SimulatedDisk } from '../../disk.ts'
import type { LostWrite } from '../../disk-nodes.ts'
import { NORMAL_PACE, pacedDisk } from '../../paced-disk.ts'
import type { World } from '../../world.ts'
import type { ExpectedLog } from './expected-log.ts'
import { Logs } from './logs.ts'
import { Replica } from './replica.ts'

/** Wraps the disk to inject a bug. */
export type SeenBy = (disk: SimulatedDisk) => Disk

export interface WalPoint {
  readonly operation: number
  readonly doing: string
  readonly disk: SimulatedDisk
  readonly seenBy: SeenBy
  readonly logs: readonly ExpectedLog[]
}

/**
 * Runs the steps of a script on several logs, and copies the disk at each of its operations and
 * after each step. Operations take random times, so that each seed orders them differently.
 */
export class Machine {
  readonly world: World
  readonly disk: SimulatedDisk
  readonly points: WalPoint[] = []
  /** Replaces the small limit of the write-ahead log. */
  walBytes: number | undefined
  pace = NORMAL_PACE
  readonly #name: string
  readonly #seenBy: SeenBy
  readonly #replicas: Replica[] = []
  #logs: Logs | undefined
  #doing = ''

  constructor(world: World, name: string, seenBy: SeenBy) {
    this.world = world
    this.disk = pacedDisk(world, 'machine', () => this.pace)
    this.#name = name
    this.#seenBy = seenBy
  }

  get logs(): Logs {
    if (this.#logs === undefined) throw new Error('the machine has not started')
    return this.#logs
  }

  /** Starts with these logs, each of which gets a batch. */
  async start<const Topics extends readonly string[]>(...topics: Topics) {
    this.#replicas.push(...topics.map((topic) => new Replica(topic)))
    await this.#startProcess()
    this.disk.onOperation = () => this.#addPoint()
    await this.step('first append', () => this.rounds(1))
    return this.#replicas as { readonly [Index in keyof Topics]: Replica }
  }

  async #startProcess(): Promise<void> {
    this.#logs = await Logs.start(this.world, this.#seenBy(this.disk), this.walBytes)
    for (const replica of this.#replicas) await replica.open(this.#logs)
  }

  /** Kills the process, or cuts the power, and starts again. */
  async restart(crash: 'kill' | LostWrite, meanwhile: () => void = () => undefined): Promise<void> {
    this.#addPoint()
    this.logs.clock.stop()
    if (crash === 'kill') this.disk.killProcess()
    else this.disk.cutPower(crash)
    meanwhile()
    await this.#startProcess()
  }

  async step(doing: string, work: () => Promise<unknown>): Promise<void> {
    this.#doing = doing
    await work()
    this.#addPoint()
  }

  #addPoint(): void {
    const operation = this.disk.operations
    this.points.push({
      operation,
      doing: `${this.#name}: ${this.#doing}`,
      disk: this.disk.copy(operation),
      seenBy: this.#seenBy,
      logs: this.#replicas.map((replica) => replica.expected()),
    })
  }

  /** Appends a batch to each log and waits until all are durable, `count` times. */
  async rounds(count: number, replicas: readonly Replica[] = this.#replicas): Promise<void> {
    for (let round = 0; round < count; round++) {
      for (const replica of replicas) {
        const isRefused = !replica.append() && replica.log.failed === undefined
        if (isRefused) throw new Error(`${replica.topic} refuses a batch`)
      }
      await this.settled(replicas)
    }
  }

  settled(replicas: readonly Replica[] = this.#replicas): Promise<void> {
    return this.until(() => replicas.every(({ isSettled }) => isSettled))
  }

  async until(isDone: () => boolean): Promise<void> {
    for (let waitMs = 0.2; !isDone(); waitMs *= 1.1) await this.world.sleep(waitMs)
  }

  /** Moves a log to another directory while it is written to. */
  async move(replica: Replica, path: string): Promise<void> {
    const { manager } = this.logs
    const directory = manager.directories.find((each) => each.path === path)!
    await manager.moves.begin(replica.log, directory)
    const isMoved = () => replica.log.isOpen && manager.directoryOf(replica.log) === directory
    // A log refuses appends during the last step of its move.
    for (let appended = 0; appended < 3 || !isMoved();) {
      if (appended < 3 && replica.append()) appended++
      await this.world.sleep(3)
    }
  }
}
