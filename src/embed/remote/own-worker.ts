import { NodeClock } from '../../env/node/clock.ts'
import { isSameProcessAlive, ownIdentity } from '../../env/node/disk/directory-lock.ts'
import { ancestorsAndDescendants, parentProcessId } from '../../env/node/process/process-tree.ts'
import { environmentVariables } from '../../env/node/process/variables.ts'
import { NotYet, poll } from '../../env/until.ts'
import type { ClearRecordsOptions } from '../contract/contract.ts'
import type { AdminClient } from './admin-client.ts'
import type { Rival } from './test-workers.ts'

/** The variables in which Vitest, Jest, Mocha, Playwright and Cucumber number their workers. */
const NUMBERS = [
  'VITEST_POOL_ID',
  'JEST_WORKER_ID',
  'MOCHA_WORKER_ID',
  'TEST_PARALLEL_INDEX',
  'CUCUMBER_WORKER_ID',
]
const REMEDY =
  'Give each file a broker with connectBroker({ newBroker: { topics } }), clear only topics of its own with clearRecords({ topics }), or run the files in turn (--no-file-parallelism in Vitest, --runInBand in Jest). Packages that run at once each need their own `ottla run`.'
/** Vitest starts the process of the next file while that of the last one, of the same number, ends. */
const ENDING_MS = 3_000
const numberIn = (name: string) => name.split(' in process ')[0]

/** This process or thread as a worker of a test runner, which shares a broker with the others. */
export class OwnWorker {
  readonly #admin: AdminClient
  readonly #name: string
  readonly #id: number
  readonly #topics = new Set<string>()

  /** Resolves to undefined outside a worker, as in a global setup. */
  static async join(admin: AdminClient): Promise<OwnWorker | undefined> {
    const variables = environmentVariables()
    const variable = NUMBERS.find((it) => variables[it] !== undefined)
    // The runner of Node starts a process for each file, and gives it no number.
    if (variable === undefined && variables['NODE_TEST_CONTEXT'] === undefined) return undefined
    const identity = ownIdentity()
    // The number only tells the threads of a process apart, since each runner has a worker 1.
    const name = `${variable ? `${variable}=${variables[variable]} in ` : ''}process ${identity.pid}`
    const id = await admin.call('workers.join', { name, identity, parent: parentProcessId() })
    return new OwnWorker(admin, name, id)
  }

  constructor(admin: AdminClient, name: string, id: number) {
    this.#admin = admin
    this.#name = name
    this.#id = id
  }

  /** Tells the broker that these topics are this worker's. */
  async use(topics: readonly string[]): Promise<void> {
    const added = topics.filter((it) => !this.#topics.has(it))
    if (added.length > 0) await this.#admin.call('workers.use', this.#id, added)
    for (const topic of added) this.#topics.add(topic)
  }

  /**
   * Throws if a call would remove records that may belong to another worker that still runs.
   * Otherwise resolves to the topics that have records, and may be emptied.
   */
  async requireAlone(call: string, options: ClearRecordsOptions = {}): Promise<string[]> {
    await this.use(options.topics ?? [])
    const isNamesake = ({ name }: Rival) => numberIn(name) === numberIn(this.#name)
    const look = () => this.#admin.call('workers.rivals', this.#name, options)
    let found = await look()
    const namesakes = found.rivals.filter(isNamesake)
    // A process that a test starts inherits the worker's number, and belongs to that worker.
    const own = namesakes.length > 0 ? await ancestorsAndDescendants() : new Set()
    const isOwn = (it: Rival) => own.has(it.identity.pid) || it.parent === ownIdentity().pid
    // The broker may be in a container, where it cannot see the processes of the tests.
    const isOther = (it: Rival) => isSameProcessAlive(it.identity) && !(isNamesake(it) && isOwn(it))
    if (namesakes.length > 0) {
      await poll(new NodeClock(), ENDING_MS, () => !namesakes.some(isOther) || new NotYet(''))
      // A file inherits the topics of those that ran before it.
      await this.use(namesakes.flatMap((it) => (isOther(it) ? [] : it.used)))
      found = await look()
    }
    const rival = found.rivals.find(isOther)
    if (rival === undefined) return found.filled
    const verb = rival.isSure ? 'uses' : 'may use'
    throw new Error(
      `${call} would remove the records of ${rival.topic}, which another test worker (${rival.name}) ${verb} in parallel. ${REMEDY}`,
    )
  }

  leave(): Promise<void> {
    return this.#admin.call('workers.leave', this.#id)
  }
}
