import { ErrorCode } from '#protocol'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { isInternalTopic } from '../../config/internal-topics.ts'
import { ownTopic } from '../../config/own-topics.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import { printPrincipal } from '../../security/principal.ts'
import { JobError, type TopicUse } from './messages.ts'

/** The topics that a job reads and writes, and the groups whose offsets it reads. */
export interface Resources {
  readonly reads: readonly string[]
  readonly writes: readonly string[]
  readonly groups: readonly string[]
  /** The groups whose offsets it changes. */
  readonly commits?: readonly string[]
}

const FEW_TOPICS = 100

/** The rights of the user for whom a worker acts. Its connections have those of the node. */
export class Rights {
  readonly user: EndUser
  readonly #reads: Set<string>
  readonly #writes: Set<string>
  readonly #groups: readonly string[]
  readonly #commits: readonly string[]

  constructor(user: EndUser, resources: Partial<Resources> = {}) {
    const { reads = [], writes = [], groups = [], commits = [] } = resources
    this.user = user
    this.#reads = new Set(reads)
    this.#writes = new Set(writes)
    this.#groups = groups
    this.#commits = commits
  }

  /** Returns why it is refused. A topic that may be read or written counts as in use from now on. */
  ask(use: TopicUse, topic: string): string | undefined {
    if (use === 'create') return this.#creationRefusal(topic)
    const refusal = this.#refusal(use === 'read' ? 'READ' : 'WRITE', topic)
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
    for (const topic of this.#reads) deny(this.#refusal('READ', topic))
    for (const topic of this.#writes) deny(this.#refusal('WRITE', topic))
    for (const group of this.#groups) {
      if (this.user.may(Operation.DESCRIBE, ResourceType.GROUP, group)) continue
      deny(`${printPrincipal(this.user.principal)} may not describe the group ${group}`)
    }
    for (const group of this.#commits) {
      if (this.user.may(Operation.READ, ResourceType.GROUP, group)) continue
      deny(`${printPrincipal(this.user.principal)} may not read in the group ${group}`)
    }
  }

  /** Rejects with `JobError` if writing would create a topic that the user may not create. */
  async checkMissing(client: KafkaClient): Promise<void> {
    const needed = [...this.#writes].filter((topic) => this.#creationRefusal(topic) !== undefined)
    if (needed.length === 0) return
    const { topics } = await client.withRetries(() => client.metadata(needed))
    for (const { name, errorCode } of topics) {
      if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        deny(this.#creationRefusal(name ?? ''))
    }
  }

  #creationRefusal(topic: string): string | undefined {
    const { user } = this
    if (user.may(Operation.CREATE, ResourceType.CLUSTER, CLUSTER_NAME)) return undefined
    if (user.may(Operation.CREATE, ResourceType.TOPIC, topic)) return undefined
    return `there is no topic ${topic}, and ${printPrincipal(user.principal)} may not create it`
  }

  /** The answer is the same whether the topic exists or not. */
  #refusal(operation: 'READ' | 'WRITE', topic: string): string | undefined {
    if (ownTopic(topic) !== undefined) return `the topic ${topic} is only for Ottla's services`
    if (operation === 'WRITE' && isInternalTopic(topic)) return `only brokers write to ${topic}`
    if (this.user.may(Operation[operation], ResourceType.TOPIC, topic)) return undefined
    const verb = operation === 'READ' ? 'read' : 'write to'
    return `${printPrincipal(this.user.principal)} may not ${verb} the topic ${topic}`
  }
}

/** Throws `JobError` if there is a refusal. */
export function deny(message: string | undefined): void {
  if (message !== undefined) throw new JobError({ kind: 'denied', message })
}
