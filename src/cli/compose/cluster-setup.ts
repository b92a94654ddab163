// What the scripts of a project have made of one cluster so far.
import { limitsOf, refuseLimit } from '../../broker/controller/alter-client-quotas.ts'
import type { DeclaredQuota, ScramUser } from '../../launch/cluster-spec.ts'
import { type Acl, type AclFilter, aclKey, passes } from '../../security/acls/acl.ts'
import { UsageError } from '../usage-error.ts'
import type { Topic } from './broker-service.ts'

/** A topic, with the name of the service or the option that asks for it. */
export interface SetupTopic extends Topic {
  readonly origin: string
}

export class ClusterSetup {
  readonly topics = new Map<string, SetupTopic>()
  readonly users: ScramUser[] = []
  readonly #acls = new Map<string, Acl>()
  readonly #quotas = new Map<string, DeclaredQuota>()
  /** The first command that adds an ACL. */
  aclSource: { readonly place: string; readonly service: string } | undefined

  /** A number that changes with the number of topics, users, ACLs or quotas. */
  get changes(): number {
    return this.topics.size + this.users.length + this.#acls.size + this.#quotas.size
  }

  get acls(): Acl[] {
    return [...this.#acls.values()]
  }

  get quotas(): DeclaredQuota[] {
    return [...this.#quotas.values()]
  }

  /** Adds a topic, and returns false if there is one of that name. */
  addTopic(topic: SetupTopic): boolean {
    if (this.topics.has(topic.name)) return false
    this.topics.set(topic.name, topic)
    return true
  }

  addAcls(acls: readonly Acl[], source: ClusterSetup['aclSource']): void {
    if (acls.some(({ resourceName }) => resourceName === '')) {
      throw new UsageError('the name of a resource is empty')
    }
    this.aclSource ??= source
    for (const acl of acls) this.#acls.set(aclKey(acl), acl)
  }

  removeAcls(filter: AclFilter): void {
    for (const [key, acl] of this.#acls) if (passes(acl, filter)) this.#acls.delete(key)
  }

  /** Sets a limit, or removes it for null. Throws `KafkaError` for one that a broker refuses. */
  setQuota(entity: DeclaredQuota['entity'], key: string, value: number | null): void {
    refuseLimit(limitsOf(entity), key, value)
    const name = JSON.stringify([key, ...entity.map((it) => `${it.type} ${it.name}`).sort()])
    if (value === null) this.#quotas.delete(name)
    else this.#quotas.set(name, { entity, key, value })
  }
}
