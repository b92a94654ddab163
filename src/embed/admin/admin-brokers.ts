import { errorText } from '../../base/error-text.ts'
import { namesPath } from '../../config/broker-config.ts'
import { commandLineSetting } from '../../config/settings.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { HttpError } from '../../http/http-error.ts'
import type {
  EmbeddedBroker,
  EmbeddedCluster,
  EmbeddedKafka,
  NewBrokerOptions,
  StartBrokerOptions,
} from '../contract/contract.ts'
import { type OptionKinds, TEXT } from '../options/checked-options.ts'
import { NEW_BROKER_OPTIONS } from '../options/new-broker.ts'
import { RunningKafka } from '../running/running-kafka.ts'
import { KeptSnapshots } from './kept-snapshots.ts'

const MAX_BROKERS = 1_000

export type AdministeredKafka = EmbeddedBroker | EmbeddedCluster

/** Starts a cluster of so many nodes, or else a broker. */
type Start = (options: StartBrokerOptions & { brokers?: number }) => Promise<AdministeredKafka>

interface NewBroker extends NewBrokerOptions {
  /** The name of a snapshot that the admin port has kept. */
  readonly snapshot?: string
}

export const NEW_BROKER: OptionKinds<NewBroker> = { ...NEW_BROKER_OPTIONS, snapshot: TEXT }

/** What clients need to reach an added broker. */
interface Added extends Pick<EmbeddedKafka, 'bootstrapServers'> {
  readonly id: string
  readonly schemaRegistryUrl: string | undefined
  readonly ca: string | undefined
}

/**
 * The broker or cluster of an admin port, and further ones in its process, each with its own topics,
 * groups and address: one for each test or worker.
 */
export class AdminBrokers {
  readonly main: AdministeredKafka
  /** Shared by all brokers, so that a snapshot of one can start or restore another. */
  readonly snapshots = new KeptSnapshots()
  readonly #start: Start
  readonly #others = new Map<string, AdministeredKafka>()
  #started = 0
  /** The number of added nodes, with those that are still starting. */
  #nodeCount = 0

  constructor(main: AdministeredKafka, start: Start) {
    this.main = main
    this.#start = start
  }

  find(id: string): AdministeredKafka {
    const broker = this.#others.get(id)
    if (broker === undefined) throw new HttpError(404, `there is no broker ${id}`)
    return broker
  }

  list(): Added[] {
    return [...this.#others].map(([id, broker]) => added(id, broker))
  }

  async add({ snapshot, brokers = 1, ...options }: NewBroker): Promise<Added> {
    if (this.#nodeCount + brokers > MAX_BROKERS) {
      throw new HttpError(400, `the limit of ${MAX_BROKERS} brokers is reached`)
    }
    if (snapshot !== undefined && brokers > 1) {
      throw new HttpError(400, 'a snapshot fills a single broker, not a cluster')
    }
    refusePaths(options)
    const content = snapshot === undefined ? {} : { snapshot: this.snapshots.find(snapshot) }
    const id = String(++this.#started)
    this.#nodeCount += brokers
    const starting = this.#start({ ...options, ...content, ...(brokers > 1 && { brokers }) })
    const broker = await starting.catch((error: unknown) => {
      this.#nodeCount -= brokers
      throw error
    })
    this.#others.set(id, broker)
    const [ours, theirs] = [this.main, broker].map(RunningKafka.chaosAndCheckOf)
    if (theirs !== undefined) ours?.include(theirs)
    return added(id, broker)
  }

  async remove(id: string): Promise<void> {
    const broker = this.find(id)
    this.#others.delete(id)
    this.#nodeCount -= broker.brokers.length
    const [ours, theirs] = [this.main, broker].map(RunningKafka.chaosAndCheckOf)
    if (theirs !== undefined) await ours?.adopt(theirs)
    await broker.close()
  }

  /** Closes all but the main broker. */
  async close(): Promise<void> {
    const removals = [...this.#others.keys()].map((id) => this.remove(id))
    // A broker with a check of its own rejects with its findings, and nobody is left to hear them.
    await Promise.all(removals.map((removal) => removal.catch((error) => warn(errorText(error)))))
  }
}

function added(id: string, { bootstrapServers, schemaRegistryUrl, ca }: EmbeddedKafka): Added {
  return { id, bootstrapServers, schemaRegistryUrl, ca }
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
