import { didYouMean } from '../../base/nearest.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { LimitUse } from '../../config/limit-use.ts'
import { pause } from '../../env/pause.ts'
import { HttpError } from '../../http/http-error.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { editorsAfter, keepsOwner, OwnerRights, storedUser } from '../owners.ts'
import type { ServiceContext } from '../service.ts'
import { isOwner, mayChange, mayChangeAll, maySee } from './access.ts'
import { descriptionOf, type JobDescription } from './description.ts'
import { type Job, ownershipOf, UnreadableRecord } from './job.ts'
import { type Resources, Rights } from './rights.ts'
import type { JobKind } from './runner.ts'
import { JobStore } from './store.ts'
import { Supervisor } from './supervisor.ts'

export interface NewJob {
  readonly name: string
  readonly definition: Job['definition']
  readonly user: EndUser
  /** The user's address, for ACLs that name a host. */
  readonly address: string
  /** Resolves to the topics and groups that the definition uses. Only a new job is checked. */
  readonly check: () => Promise<Resources>
  readonly isStopped?: boolean
}

export interface JobChange extends Partial<Pick<Job, 'wanted' | 'definition' | 'acceptedIn'>> {
  /** True if the job's worker is stopped, and a new one started if the job should run. */
  readonly restarts: boolean
  /** True if the notices about past records outlast that restart. */
  readonly keepsNotices?: boolean
  /** The resources of the new definition, and the address of the user, who becomes an editor. */
  readonly uses?: { readonly resources: Resources; readonly address: string }
  /** With `uses`, this makes the user the job's owner instead of an editor. */
  readonly adopts?: boolean
}

/** A limit on the number of jobs, with the config key that sets it. */
type Limit = { readonly max: number; readonly key: string }

export type JobLimits = { readonly all: Limit; readonly ofUser?: Limit }

const NAMES = {
  pattern: /^[A-Za-z0-9][\w.-]{0,99}$/,
  rule: 'up to 100 letters, digits, dots, hyphens and underscores, and begins with a letter or digit',
}
/** How long a stop or a deletion waits for the node that has the job. */
const STOP_TIMEOUT_MS = 10_000
const POLL_INTERVAL_MS = 100
/** The timeout is short because a request to a suspended node would delay a takeover. */
const REQUEST_TIMEOUT_MS = 5_000

/**
 * What users can do with the jobs of one kind, on any node. Methods reject with `HttpError`,
 * `JobError`, or the errors of the client.
 */
export class Jobs {
  readonly #context: ServiceContext
  readonly #kind: JobKind
  readonly #limits: JobLimits
  readonly #client: KafkaClient
  readonly #store: JobStore
  readonly #supervisor: Supervisor

  constructor(context: ServiceContext, kind: JobKind, limits: JobLimits) {
    this.#context = context
    this.#kind = kind
    this.#limits = limits
    this.#client = context.client(`ottla-${kind.plural}`).fork(undefined, REQUEST_TIMEOUT_MS)
    this.#store = new JobStore(kind, this.#client.fork(), context.env.logger)
    this.#supervisor = new Supervisor(context, kind, this.#client, this.#store)
  }

  /** The jobs that are assigned to this node. */
  get own(): JobDescription[] {
    const { own } = this.#supervisor
    const listed = own.filter(([{ wanted }]) => wanted !== 'deleted')
    return listed.map(([job, status]) => descriptionOf(job, status, status.time))
  }

  /** The jobs that should run, and on which no node reports. */
  get unassigned(): JobDescription[] {
    const all = this.#store.isLoaded ? this.#store.listed : []
    return all.map((job) => this.#described(job)).filter(({ state }) => state === 'unassigned')
  }

  limits(): LimitUse[] {
    return [{ ...this.#limits.all, used: this.#store.listed.length }]
  }

  async list(user: EndUser): Promise<JobDescription[]> {
    await this.#catchUp()
    return this.#store.listed.filter((job) => maySee(user, job)).map((job) => this.#described(job))
  }

  async describe(user: EndUser, name: string): Promise<JobDescription> {
    await this.#catchUp()
    return this.#described(this.#visible(user, name))
  }

  /** Creates a job. It is no error if an identical job exists already. */
  async create(
    request: NewJob,
  ): Promise<{ readonly isNew: boolean; readonly job: JobDescription }> {
    const { name, definition, user, address } = request
    const { noun, names = NAMES } = this.#kind
    if (!names.pattern.test(name))
      throw new HttpError(400, `the name of a ${noun} has ${names.rule}`)
    await this.#catchUp()
    const existing = this.#existing(request)
    if (existing !== undefined) return { isNew: false, job: this.#described(existing) }
    this.#checkLimits(user)
    const resources = await request.check()
    await this.checkRights(user, resources)
    const { clock, random } = this.#client.world
    const created: Job = {
      id: random.bytes(8).toString('hex'),
      name,
      wanted: request.isStopped === true ? 'stopped' : 'running',
      generation: 1,
      creator: this.#creatorOf(user, address),
      createdAt: clock.now(),
      changedAt: clock.now(),
      ...resources,
      definition,
    }
    const job = await this.#change(() => {
      const same = this.#existing(request)
      if (same === undefined) this.#checkLimits(user)
      return same ?? created
    })
    return { isNew: job.id === created.id, job: this.#described(job) }
  }

  /** Rejects unless the user may use all of these topics and groups. */
  async checkRights(user: EndUser, resources: Resources): Promise<void> {
    const rights = new Rights(new OwnerRights(user), resources)
    rights.check()
    await rights.checkMissing(this.#client)
  }

  /**
   * Stores what `decide` returns, which may be called more than once. If the job is stopped or
   * deleted by that, resolves once its worker has ended, or after `STOP_TIMEOUT_MS`.
   */
  async change(
    user: EndUser,
    name: string,
    decide: (job: Job, described: JobDescription) => JobChange | undefined,
  ): Promise<JobDescription> {
    const changed = await this.#change(() => {
      const job = this.#changeable(user, name)
      const change = decide(job, this.#described(job))
      if (change === undefined) return job
      const { restarts, keepsNotices, uses, adopts, ...fields } = change
      const owners = uses && this.#ownersAfter(job, user, uses, adopts)
      return {
        ...job,
        ...fields,
        ...uses?.resources,
        ...owners,
        changedAt: this.#client.world.clock.now(),
        generation: job.generation + Number(restarts),
        noticesFrom:
          restarts && !keepsNotices ? job.generation + 1 : (job.noticesFrom ?? job.generation),
      }
    })
    if (changed.wanted === 'stopped') {
      await this.#waitUntil(() => this.#described(changed).state === 'stopped')
    } else if (changed.wanted === 'deleted') await this.#waitUntil(() => !this.#store.has(changed))
    return this.#described(changed)
  }

  /** Makes the user the job's owner. `needs` is added to the resources that the job uses. */
  adopt(user: EndUser, address: string, name: string, needs?: Partial<Resources>) {
    return this.change(user, name, (job, { state }) => {
      const { reads, writes, groups, commits = [] } = job
      const uses = { resources: { reads, writes, groups, commits, ...needs }, address }
      return { uses, adopts: true, restarts: job.wanted === 'running' && state !== 'finished' }
    })
  }

  /** Whether the user may change a job that was described to that user. */
  mayChange(user: EndUser, name: string): boolean {
    const job = this.#named(name)
    return job !== undefined && mayChange(user, job)
  }

  /** Starts a stopped job, or retries a failed one without waiting for its pause to end. */
  async start(user: EndUser, name: string): Promise<JobDescription> {
    return this.change(user, name, ({ wanted }, { state }) =>
      state === 'starting' || state === 'running'
        ? undefined
        : { wanted: 'running', restarts: true, keepsNotices: wanted === 'running' },
    )
  }

  /** Restarts a job, and ends the alerts about the harm that it has reported so far. */
  async accept(user: EndUser, name: string): Promise<JobDescription> {
    return this.change(user, name, (job) => ({ restarts: true, acceptedIn: job.generation + 1 }))
  }

  /** Resolves when the worker has ended, or after a timeout with the state `stopping`. */
  async stop(user: EndUser, name: string): Promise<JobDescription> {
    return this.change(user, name, ({ wanted }) =>
      wanted === 'stopped' ? undefined : { wanted: 'stopped', restarts: true },
    )
  }

  async delete(user: EndUser, name: string): Promise<void> {
    await this.change(user, name, () => ({ wanted: 'deleted', restarts: true }))
  }

  restored(): void {
    this.#supervisor.restored()
  }

  close(): Promise<void> {
    return this.#supervisor.close()
  }

  #changeable(user: EndUser, name: string): Job {
    const job = this.#visible(user, name)
    if (mayChange(user, job)) return job
    const who = 'its owner, and users with ALTER_CONFIGS on the cluster'
    throw new HttpError(403, `the ${this.#kind.noun} ${name} can be changed only by ${who}`)
  }

  #creatorOf(user: EndUser, address: string): Job['creator'] {
    return this.#context.isStandalone === true ? null : storedUser(user, address)
  }

  /** Returns the owner and editors after a change. Throws `HttpError` if one lacks a right. */
  #ownersAfter(
    job: Job,
    user: EndUser,
    { resources, address }: NonNullable<JobChange['uses']>,
    adopts = false,
  ): Pick<Job, 'creator' | 'editors'> {
    const creator = this.#creatorOf(user, address)
    const owners =
      adopts || creator === null
        ? { creator, editors: [] }
        : { creator: job.creator, editors: editorsAfter(ownershipOf(job), creator) }
    const refusal = new Rights(this.#supervisor.rightsOf(owners), resources).refusal()
    if (refusal === undefined) return owners
    const work = `the ${this.#kind.noun} ${job.name}`
    throw adopts ? new HttpError(403, refusal) : keepsOwner(refusal, work)
  }

  async #change(decide: () => Job): Promise<Job> {
    try {
      return await this.#store.change(decide)
    } finally {
      this.#supervisor.reconcile()
    }
  }

  async #catchUp(): Promise<void> {
    await this.#store.catchUp()
    this.#supervisor.reconcile()
  }

  async #waitUntil(isDone: () => boolean): Promise<void> {
    const { clock } = this.#client.world
    const endMs = clock.monotonicMs() + STOP_TIMEOUT_MS
    while (!isDone() && clock.monotonicMs() < endMs) {
      await pause(clock, POLL_INTERVAL_MS)
      await this.#catchUp()
    }
  }

  #described(job: Job): JobDescription {
    const [, status] = this.#supervisor.own.find(([{ id }]) => id === job.id) ?? []
    return descriptionOf(job, status ?? this.#store.statusOf(job), this.#client.world.clock.now())
  }

  #named(name: string): Job | undefined {
    try {
      return this.#store.named(name)
    } catch (error) {
      if (!(error instanceof UnreadableRecord)) throw error
      throw new HttpError(409, `the ${this.#kind.noun} ${name} cannot be read: ${error.message}`)
    }
  }

  /** A job that the user may not see gets the same 404 as one that does not exist. */
  #visible(user: EndUser, name: string): Job {
    const job = this.#named(name)
    if (job !== undefined && maySee(user, job)) return job
    const names = this.#store.listed.filter((each) => maySee(user, each)).map((each) => each.name)
    const hint = (this.#kind.names ?? NAMES).pattern.test(name) ? didYouMean(name, names, '') : ''
    const missing = this.#kind.missing?.(name) ?? `there is no ${this.#kind.noun} ${name}`
    throw new HttpError(404, missing + hint)
  }

  #existing({ name, definition, user }: NewJob): Job | undefined {
    const job = this.#named(name)
    if (job === undefined) return undefined
    const { noun } = this.#kind
    if (!mayChange(user, job)) throw new HttpError(409, `another user has a ${noun} ${name}`)
    if (JSON.stringify(job.definition) === JSON.stringify(definition)) return job
    throw new HttpError(
      409,
      `there is a different ${noun} ${name}; take another name, or delete it, which loses its state`,
    )
  }

  #checkLimits(user: EndUser): void {
    const { listed } = this.#store
    const { all, ofUser } = this.#limits
    const refusal = (who: string, { max, key }: typeof all) =>
      new HttpError(429, `${who} may have at most ${max} ${this.#kind.plural} (${key})`)
    if (listed.length >= all.max) throw refusal('the cluster', all)
    const own = listed.filter((job) => isOwner(user, job))
    if (ofUser !== undefined && own.length >= ofUser.max && !mayChangeAll(user))
      throw refusal('a user', ofUser)
  }
}
