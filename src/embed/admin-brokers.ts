import { errorText } from '../base/error-text.ts'
import { namesPath } from '../config/broker-config.ts'
import { commandLineSetting } from '../config/settings.ts'
import { warn } from '../env/node/warning.ts'
import { HttpError } from '../http/http-error.ts'
import { FLAG, type OptionKinds, TEXT } from './checked-options.ts'
import type { EmbeddedBroker, StartBroker, StartBrokerOptions } from './contract.ts'
import { KeptSnapshots } from './kept-snapshots.ts'
import { RunningKafka } from './running-kafka.ts'
import { PROPERTIES, TOPICS } from './topic-fields.ts'

const MAX_BROKERS = 1_000

type NewBroker = Pick<StartBrokerOptions, 'topics' | 'properties' | 'anyReplicationFactor'> & {
  /** The name of a snapshot that the admin port has kept. */
  readonly snapshot?: string
}

export const NEW_BROKER: OptionKinds<NewBroker> = {
  topics: TOPICS,
  properties: PROPERTIES,
  snapshot: TEXT,
  anyReplicationFactor: FLAG,
}

/**
 * The broker of an admin port, and further ones in its process, each with its own topics, groups
 * and address: one for each test or worker.
 */
export class AdminBrokers {
  readonly main: EmbeddedBroker
  /** Shared by all brokers, so that a snapshot of one can start or restore another. */
  readonly snapshots = new KeptSnapshots()
  readonly #start: StartBroker
  readonly #others = new Map<string, EmbeddedBroker>()
  #started = 0

  constructor(main: EmbeddedBroker, start: StartBroker) {
    this.main = main
    this.#start = start
  }

  find(id: string): EmbeddedBroker {
    const broker = this.#others.get(id)
    if (broker === undefined) throw new HttpError(404, `there is no broker ${id}`)
    return broker
  }

  list(): { id: string; bootstrapServers: string }[] {
    return [...this.#others].map(([id, { bootstrapServers }]) => ({ id, bootstrapServers }))
  }

  async add({
    snapshot,
    ...options
  }: NewBroker): Promise<{ id: string; bootstrapServers: string }> {
    if (this.#others.size >= MAX_BROKERS) {
      throw new HttpError(400, `the limit of ${MAX_BROKERS} brokers is reached`)
    }
    refusePaths(options)
    const content = snapshot === undefined ? {} : { snapshot: this.snapshots.find(snapshot) }
    const id = String(++this.#started)
    const broker = await this.#start({ host: this.main.host, ...options, ...content })
    this.#others.set(id, broker)
    return { id, bootstrapServers: broker.bootstrapServers }
  }

  async remove(id: string): Promise<void> {
    const broker = this.find(id)
    this.#others.delete(id)
    const [ours, theirs] = [this.main, broker].map(RunningKafka.chaosAndCheckOf)
    if (ours?.check !== undefined && theirs !== undefined) await ours.adopt(theirs)
    await broker.close()
  }

  /** Closes all but the main broker. */
  async close(): Promise<void> {
    const removals = [...this.#others.keys()].map((id) => this.remove(id))
    // A broker with a check of its own rejects with its findings, and nobody is left to hear them.
    await Promise.all(removals.map((removal) => removal.catch((error) => warn(errorText(error)))))
  }
}

/** The keys that give connectors the variables or credentials of the process. */
export const LENDING_KEYS = [
  'ottla.connect.allowed.variables',
  'ottla.connect.lend.aws.credentials',
] as const

/** Callers control the data of the broker, but no other file that the process may read or write. */
function refusePaths({ properties = {} }: NewBroker): void {
  for (const [key, value] of Object.entries(properties)) {
    // The setting is parsed as `startBroker` parses it, which trims keys and unquotes values.
    const setting = commandLineSetting(`${key}=${value}`, 'properties')
    if (LENDING_KEYS.some((lending) => lending === setting.key)) {
      throw new HttpError(400, `${setting.key} can be set only on the node of the admin port`)
    }
    if (!namesPath(setting)) continue
    throw new HttpError(400, `${setting.key} names a path, and the admin port takes none`)
  }
}
