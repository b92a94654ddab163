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
  /** The groups whose offsets it changes. */
  readonly commits?: readonly string[]
  /** Whether it needs the right to make a node open connections and files. */
  readonly connects?: boolean
}

const FEW_TOPICS = 100

/** The rights of those for whom a worker acts. Its connections have those of the node. */
export class Rights {
  readonly #owners: OwnerRights
  readonly #reads: Set<string>
  readonly #writes: Set<string>
  readonly #resources: Partial<Resources>
  /** Repeats the last question that was refused. */
  #refused: (() => string | undefined) | undefined

  constructor(owners: OwnerRights, resources: Partial<Resources> = {}) {
    this.#owners = owners
    this.#reads = new Set(resources.reads)
    this.#writes = new Set(resources.writes)
    this.#resources = resources
  }

  /** Whose quotas apply. */
  get user(): EndUser {
    return this.#owners.owner
  }

  /** Returns why it is refused. A topic that may be read or written counts as in use from now on. */
  ask(use: TopicUse, topic: string): string | undefined {
    if (use === 'create') return this.#noted(() => this.#creationRefusal(topic))
    const refusal = this.#noted(() => this.#topicRefusal(use === 'read' ? 'READ' : 'WRITE', topic))
    if (refusal === undefined) (use === 'read' ? this.#reads : this.#writes).add(topic)
    return refusal
  }

  /**
   * Whether `check` is cheap enough for every message. It is not after a query listed all topics.
   */
  get areFew(): boolean {
    return this.#reads.size + this.#writes.size <= FEW_TOPICS
  }

  /** Throws `JobError` unless the ACLs of this moment allow all that is in use. */
  check(): void {
    deny(this.#noted(() => this.refusal()))
  }

  /** Why `check` would throw. */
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

  /** Whether what was last refused is allowed by now. */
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

  /** The answer is the same whether the topic exists or not. */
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
