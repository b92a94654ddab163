import type { KafkaClient } from '../../client/kafka-client.ts'
import { Publisher } from '../../client/publisher.ts'
import { isAlone } from '../../config/node-roles.ts'
import type { Timer } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import { ownerRightsIn, type StoredUser } from '../owners.ts'
import type { ServiceContext } from '../service.ts'
import { BackgroundTasks } from '../state/background-tasks.ts'
import { HANDOVER_MS, NodeGroup } from '../state/node-group.ts'
import { isActive, type Job, ownershipOf, RENEWAL_MS, type Status } from './job.ts'
import { type JobKind, Runner, type RunnerOptions } from './runner.ts'
import type { JobStore } from './store.ts'

/** How often the changes that other nodes have made are read. */
const TICK_MS = 500
const PROGRESS_INTERVAL_MS = 1_000

/** Keeps a `Runner` for each job that is assigned to this node. The other nodes stand by. */
export class Supervisor {
  readonly rightsOf: RunnerOptions['rightsOf']
  readonly #context: ServiceContext
  readonly #options: RunnerOptions
  readonly #store: JobStore
  readonly #publisher: Publisher
  readonly #background: BackgroundTasks
  /** True for a single broker, which runs all jobs and sees all changes without polling. */
  readonly #isAlone: boolean
  readonly #runners = new Map<string, Runner>()
  #nodeGroup: NodeGroup | undefined
  /** The ids of the jobs that this node cannot run. */
  #declined: readonly string[] = []
  #timer: Timer | undefined
  #isClosed = false

  constructor(context: ServiceContext, kind: JobKind, client: KafkaClient, store: JobStore) {
    const { env, config, isStandalone = false } = context
    const { clock, random } = client.world
    const rightsOf = ownerRightsIn(context, ({ address }: StoredUser) => address)
    this.rightsOf = (job) => rightsOf(ownershipOf(job))
    this.#context = context
    this.#options = {
      kind,
      client,
      logger: env.logger,
      node: isStandalone ? `worker-${random.bytes(4).toString('hex')}` : config.get('node.id'),
      rightsOf: this.rightsOf,
      changed: () => this.reconcile(),
    }
    this.#store = store
    this.#publisher = new Publisher(client)
    this.#background = new BackgroundTasks(clock, env.logger)
    this.#isAlone = !isStandalone && isAlone(config)
    this.#tick()
  }

  /** The jobs that this node has, with their statuses of this moment. */
  get own(): readonly (readonly [Job, Status])[] {
    const time = this.#options.client.world.clock.now()
    return [...this.#runners.values()]
      .filter(({ isReleased }) => !isReleased)
      .map(({ job, status }) => [job, { ...status, time }])
  }

  /** Starts and stops runners to match the jobs in the store, and stores their statuses. */
  reconcile(): void {
    if (this.#isClosed) return
    const { kind, client } = this.#options
    const { isLoaded, all } = this.#store
    const isIdle = isLoaded && all.length + this.#runners.size === 0
    if (!(isIdle && this.#isAlone)) {
      this.#timer ??= client.world.clock.after(isIdle ? 2 * TICK_MS : TICK_MS, () => this.#tick())
    }
    if (!isLoaded) return
    // Brokers run the jobs that have an owner, since only they can check that user's rights.
    // Workers without a broker run the others, since only they have the login for them.
    const isStandalone = this.#context.isStandalone === true
    const shared = all.filter(({ creator }) => (creator === null) === isStandalone)
    const takesPart = shared.length > 0 && kind.whyUnable() === undefined
    if (!takesPart) void this.#leave()
    else if (!this.#isAlone) {
      this.#declined = shared.flatMap((job) => (kind.canRun?.(job) === false ? job.id : [])).sort()
      this.#nodeGroup ??= this.#join()
    }
    const owns = ({ id }: Job) => this.#isAlone || this.#nodeGroup?.owns(id) === true
    this.#assign(takesPart ? shared.filter(owns) : [])
    this.#storeStatuses()
  }

  restored(): void {
    for (const runner of this.#runners.values()) void runner.release('at once')
    this.#publisher.forget()
    this.#store.forget()
    this.#tick()
  }

  async close(): Promise<void> {
    const { clock } = this.#options.client.world
    this.#isClosed = true
    this.#timer?.cancel()
    const runners = [...this.#runners.values()]
    const released = Promise.all(runners.map((runner) => runner.release('in order')))
    await within(clock, 2 * HANDOVER_MS, released, () => undefined)
    const killed = Promise.all(runners.map((runner) => runner.release('at once')))
    await within(clock, HANDOVER_MS, killed, () => undefined)
    await this.#leave()
    this.#publisher.close()
  }

  #tick(): void {
    const { plural } = this.#options.kind
    this.#timer?.cancel()
    this.#timer = undefined
    this.#inBackground(`read the ${plural}`, () =>
      this.#store.catchUp().then(() => this.reconcile()),
    )
    const nodeGroup = this.#nodeGroup
    if (nodeGroup !== undefined) this.#inBackground('look for nodes', () => nodeGroup.refresh())
    // This does not wait for the read above, which hangs while the topic has no leader.
    this.reconcile()
  }

  #assign(own: readonly Job[]): void {
    const ids = new Set(own.map(({ id }) => id))
    for (const [id, runner] of this.#runners) {
      if (!ids.has(id)) void runner.release('in order')
      if (runner.isReleased && runner.isIdle) this.#runners.delete(id)
    }
    for (const job of own) {
      const runner =
        this.#runners.get(job.id) ?? new Runner(this.#options, job, this.#store.statusOf(job))
      this.#runners.set(job.id, runner)
      runner.follow(job)
    }
    const isOver = ({ job, isIdle }: Runner) => job.wanted === 'deleted' && isIdle
    const deleted = [...this.#runners.values()].filter(isOver).map(({ job }) => job)
    if (deleted.length > 0) this.#inBackground('remove deleted jobs', () => this.#remove(deleted))
  }

  /** Cleans up and removes deleted jobs. A failure for one job does not hold up the others. */
  async #remove(jobs: readonly Job[]): Promise<void> {
    const removals = jobs.map(async (job) => {
      await this.#options.kind.cleanUp(job)
      await this.#store.remove(job)
    })
    await Promise.allSettled(removals)
    await Promise.all(removals)
  }

  /**
   * Stores the statuses that differ from the stored ones, which also corrects a status that an
   * earlier node has written late.
   */
  #storeStatuses(): void {
    const due = this.own.filter(
      ([job, status]) => job.wanted !== 'deleted' && isDue(status, this.#store.statusOf(job)),
    )
    if (due.length === 0) return
    this.#inBackground('store statuses', () => this.#store.storeStatuses(this.#publisher, due))
  }

  #join(): NodeGroup {
    const { kind, client, logger, node } = this.#options
    const { config, isStandalone = false } = this.#context
    return new NodeGroup({
      client,
      logger,
      group: `ottla-${kind.plural}${isStandalone ? '-standalone' : ''}`,
      member: String(node),
      areBrokers: !isStandalone,
      minSessionMs: config.get('group.min.session.timeout.ms'),
      // Brokers never begin alone, because they all find a new job at the same time.
      beganAlone: isStandalone && kind.beginsAlone === true ? () => this.reconcile() : undefined,
      declined: kind.canRun && (() => this.#declined),
    })
  }

  async #leave(): Promise<void> {
    const nodeGroup = this.#nodeGroup
    this.#nodeGroup = undefined
    await nodeGroup?.close()
  }

  #inBackground(name: string, run: () => Promise<void>): void {
    void this.#background.begin(name, run)
  }
}

function isDue(status: Status, stored: Status | undefined): boolean {
  if (stored === undefined) return true
  const differs = (name: keyof Status) =>
    JSON.stringify(status[name]) !== JSON.stringify(stored[name])
  if ((['generation', 'state', 'node', 'pid', 'restarts'] as const).some(differs)) return true
  const ageMs = Math.abs(status.time - stored.time)
  return differs('progress')
    ? ageMs >= PROGRESS_INTERVAL_MS
    : isActive(status) && ageMs >= RENEWAL_MS
}
