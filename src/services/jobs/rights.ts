import { ErrorCode } from '#protocol'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { isInternalTopic } from '../../config/internal-topics.ts'
import { ownTopic } from '../../config/own-topics.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { mayManageTopic } from '../../security/acls/topic-rights.ts'
import type { OwnerRights } from '../owners.ts'
import { JobError, type TopicUse } from './messages.ts'

/** The topics that a job reads and writes, and the groups whose offsets it reads. */
export interface Resources {
  readonly reads: readonly string[]
  readonly writes: readonly string[]
  readonly groups: readonly string[]
  /** The groups whose offsets the job changes. */
  readonly commits?: readonly string[]
  /** True if the job needs the right to make a node open connections and files. */
  readonly connects?: boolean
}

const FEW_TOPICS = 100

/** Checks the rights of a job's owner and editors, as its connections have the node's rights. */
export class Rights {
  readonly #owners: OwnerRights
  readonly #reads: Set<string>
  readonly #writes: Set<string>
  readonly #resources: Partial<Resources>
  /** Repeats the last check that failed. */
  #refused: (() => string | undefined) | undefined

  constructor(owners: OwnerRights, resources: Partial<Resources> = {}) {
    this.#owners = owners
    this.#reads = new Set(resources.reads)
    this.#writes = new Set(resources.writes)
    this.#resources = resources
  }

  /** The user whose quotas apply to the job. */
  get user(): EndUser {
    return this.#owners.owner
  }

  /** Returns why a use of a topic is refused. After an allowed use, `check` covers the topic. */
  ask(use: TopicUse, topic: string): string | undefined {
    if (use === 'create') return this.#noted(() => this.#creationRefusal(topic))
    const refusal = this.#noted(() => this.#topicRefusal(use === 'read' ? 'READ' : 'WRITE', topic))
    if (refusal === undefined) (use === 'read' ? this.#reads : this.#writes).add(topic)
    return refusal
  }

  /** True if so few topics are in use that `check` is cheap enough for every message. */
  get areFew(): boolean {
    return this.#reads.size + this.#writes.size <= FEW_TOPICS
  }

  /** Throws `JobError` unless the ACLs of this moment allow all that is in use. */
  check(): void {
    deny(this.#noted(() => this.refusal()))
  }

  /** Returns the reason why `check` would throw, if there is one. */
  refusal(): string | undefined {
    const owners = this.#owners
    const { groups = [], commits = [], connects = false } = this.#resources
    let refusal = owners.whyDeleted() ?? (connects ? owners.whyNotConnect() : undefined)
    for (const topic of this.#reads) refusal ??= this.#topicRefusal('READ', topic)
    for (const topic of this.#writes) refusal ??= this.#topicRefusal('WRITE', topic)
    for (const group of commits) refusal ??= owners.whyNotInGroup(group)
    for (const group of groups) {
      refusal ??= owners.whyNot(`describe the group ${group}`, (user) =>
        user.may(Operation.DESCRIBE, ResourceType.GROUP, group),
      )
    }
    return refusal
  }

  /** True if the last check that failed would pass at this moment. */
  isRestored(): boolean {
    return this.#refused !== undefined && this.#refused() === undefined
  }

  /** Rejects with `JobError` if writing would create a topic that the user may not create. */
  async checkMissing(client: KafkaClient): Promise<void> {
    const needed = [...this.#writes].filter((topic) => this.#creationRefusal(topic) !== undefined)
    if (needed.length === 0) return
    const { topics } = await client.withRetries(() => client.metadata(needed))
    for (const { name, errorCode } of topics) {
      if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) deny(this.ask('create', name ?? ''))
    }
  }

  #noted(question: () => string | undefined): string | undefined {
    const refusal = question()
    if (refusal !== undefined) this.#refused = question
    return refusal
  }

  #creationRefusal(topic: string): string | undefined {
    const refusal = this.#owners.whyNot('create it', (user) =>
      mayManageTopic(user, 'CREATE', topic),
    )
    return refusal && `there is no topic ${topic}, and ${refusal}`
  }

  /** Returns why a topic may not be used. The answer does not reveal whether it exists. */
  #topicRefusal(operation: 'READ' | 'WRITE', topic: string): string | undefined {
    if (ownTopic(topic) !== undefined) return `the topic ${topic} is only for Ottla's services`
    if (operation === 'WRITE' && isInternalTopic(topic)) return `only brokers write to ${topic}`
    return this.#owners.whyNotOnTopic(operation, topic)
  }
}

/** Throws `JobError` if there is a refusal. */
export function deny(message: string | undefined): void {
  if (message !== undefined) throw new JobError({ kind: 'denied', message })
}
