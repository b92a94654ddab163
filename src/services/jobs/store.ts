import { loggable } from '../../base/loggable.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Publisher } from '../../client/publisher.ts'
import { OWN_PREFIX } from '../../config/own-topics.ts'
import type { Logger } from '../../env/env.ts'
import { type KeyAndValue, StateTopic } from '../state/state-topic.ts'
import {
  type Job,
  readJob,
  readStatus,
  type Status,
  serializeJob,
  UnreadableRecord,
} from './job.ts'

/** The names of a kind of job, in the cluster and in messages. */
export interface JobNames {
  /** The singular, such as `query`. */
  readonly noun: string
  /** The plural. `queries` gives the topic `_ottla_queries` and the group `ottla-queries`. */
  readonly plural: string
  /** The allowed names of jobs, and that rule in words. The default is `NAMES` in jobs.ts. */
  readonly names?: { readonly pattern: RegExp; readonly rule: string }
}

export function topicOf({ plural }: JobNames): string {
  return OWN_PREFIX + plural
}

/** The jobs of one kind and their statuses, in a compacted topic. */
export class JobStore {
  readonly #topic: string
  readonly #logger: Pick<Logger, 'warn'>
  readonly #log: StateTopic
  /** These three maps have the job's id as their key. */
  readonly #jobs = new Map<string, Job>()
  readonly #statuses = new Map<string, Status>()
  readonly #unreadable = new Map<string, { readonly name: string; readonly reason: string }>()
  #isLoaded = false

  constructor(names: JobNames, client: KafkaClient, logger: Pick<Logger, 'warn'>) {
    this.#topic = topicOf(names)
    this.#logger = logger
    this.#log = new StateTopic({
      client,
      topic: this.#topic,
      transactionalId: `ottla-${names.plural}`,
      state: { apply: (record) => this.#apply(record), clear: () => this.#clear() },
    })
  }

  /** False until the topic is read to its end, since later records may delete earlier jobs. */
  get isLoaded(): boolean {
    return this.#isLoaded
  }

  /** All jobs, including those that are being deleted. */
  get all(): readonly Job[] {
    return [...this.#jobs.values()]
  }

  get listed(): readonly Job[] {
    const jobs = this.all.filter(({ wanted }) => wanted !== 'deleted')
    return jobs.sort((one, other) => (one.name < other.name ? -1 : 1))
  }

  has({ id }: Job): boolean {
    return this.#jobs.has(id)
  }

  /** Throws `UnreadableRecord` if the job of this name is damaged or of a later version. */
  named(name: string): Job | undefined {
    for (const each of this.#unreadable.values()) {
      if (each.name === name) throw new UnreadableRecord(each.reason)
    }
    return this.all.find((job) => job.name === name && job.wanted !== 'deleted')
  }

  statusOf({ id }: Job): Status | undefined {
    return this.#statuses.get(id)
  }

  async catchUp(): Promise<void> {
    await this.#log.catchUp()
    this.#isLoaded = true
  }

  /** Stores what `decide` returns, unless that is stored already. See `StateTopic.change`. */
  async change(decide: () => Job): Promise<Job> {
    const job = await this.#log.change(() => {
      const result = decide()
      const isNew = result !== this.#jobs.get(result.id)
      return { records: isNew ? [{ key: keyOf(result), value: serializeJob(result) }] : [], result }
    })
    this.#isLoaded = true
    return job
  }

  /** Removes a job, and also any statuses that nodes have stored after their jobs were gone. */
  remove(job: Job): Promise<void> {
    return this.#log.change(() => {
      const isLeft = (id: string) =>
        id === job.id || !(this.#jobs.has(id) || this.#unreadable.has(id))
      const statuses = [...this.#statuses.keys()].filter(isLeft).map((id) => `status/${id}`)
      const keys = this.has(job) ? [keyOf(job), ...statuses] : []
      return { records: keys.map((key) => ({ key, value: null })), result: undefined }
    })
  }

  /** Stores statuses without a transaction, since the nodes would keep fencing each other. */
  async storeStatuses(
    publisher: Publisher,
    statuses: readonly (readonly [Job, Status])[],
  ): Promise<void> {
    const records = statuses.map(([{ id }, status]) => ({
      partition: 0,
      ...this.#log.encode({ key: `status/${id}`, value: serializeJob(status) }),
    }))
    const outcomes = await publisher.publish(this.#topic, records, { mayCreate: () => false })
    for (const outcome of outcomes) if (outcome instanceof Error) throw outcome
    await this.catchUp()
  }

  forget(): void {
    this.#log.forget()
  }

  #apply({ key, value }: KeyAndValue): void {
    const [type, id = '', ...ofName] = key.split('/')
    const name = ofName.join('/')
    if (type === 'job') {
      this.#jobs.delete(id)
      this.#unreadable.delete(id)
    } else if (type === 'status') this.#statuses.delete(id)
    if (value === null) return
    try {
      if (type === 'status') this.#statuses.set(id, readStatus(value))
      if (type !== 'job') return
      const job = readJob(value)
      if (keyOf(job) !== key) throw new UnreadableRecord('its key has another name or id')
      this.#jobs.set(id, job)
    } catch (error) {
      if (!(error instanceof UnreadableRecord)) throw error
      if (type !== 'job') return
      this.#unreadable.set(id, { name, reason: error.message })
      const fields = { topic: this.#topic, name: loggable(name), reason: error.message }
      this.#logger.warn(fields, 'a stored job cannot be read, and does not run here')
    }
  }

  #clear(): void {
    this.#isLoaded = false
    for (const map of [this.#jobs, this.#statuses, this.#unreadable]) map.clear()
  }
}

function keyOf({ id, name }: Job): string {
  return `job/${id}/${name}`
}
