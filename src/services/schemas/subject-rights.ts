import { ANYBODY, type EndUser } from '../../http/listener-security.ts'
import { Operation, ResourceType } from '../../security/acls/acl.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'
import { contextOf, DEFAULT_CONTEXT, GLOBAL_CONTEXT } from './subjects.ts'

export type SubjectUse = 'READ' | 'WRITE'

/**
 * What a user may do with schemas. A right on their topic covers all subjects. With
 * `ottla.schema.registry.acls.enable`, a subject also has the ACLs of a topic of its name.
 */
export class SubjectRights {
  readonly #user: EndUser
  readonly #topic: string

  constructor(user: EndUser, schemasTopic: string) {
    this.#user = user
    this.#topic = schemasTopic
  }

  mayAll(use: SubjectUse): boolean {
    return this.#user.may(Operation[use], ResourceType.TOPIC, this.#topic)
  }

  /** False if there is no subject that the user could use in this way. */
  maySome(use: SubjectUse): boolean {
    return this.#user.hasSubjectAcls === true || this.mayAll(use)
  }

  /** `subject` may also be a context, for its settings. */
  may(use: SubjectUse, subject: string): boolean {
    if (!this.#user.hasSubjectAcls) return this.mayAll(use)
    // All tenants inherit these settings, so a wildcard does not allow to change them.
    const isShared = subject === DEFAULT_CONTEXT || contextOf(subject) === GLOBAL_CONTEXT
    if (isShared) return use === 'READ' || this.mayAll(use)
    return this.mayAll(use) || this.#user.may(Operation[use], ResourceType.TOPIC, subject)
  }

  /** Throws `RegistryError` unless the user has the right for all these subjects. */
  require(use: SubjectUse, ...subjects: readonly string[]): void {
    const denied = subjects.find((subject) => !this.may(use, subject))
    if (denied === undefined) return
    const name = denied === DEFAULT_CONTEXT ? 'the global settings' : `subject '${denied}'`
    throw forbidden(`User is denied operation ${use} on ${name}`)
  }

  /** Keeps the versions of the subjects that the user may read. */
  readable<Version extends { readonly subject: string }>(
    all: readonly Version[],
  ): readonly Version[] {
    return all.filter(({ subject }) => this.may('READ', subject))
  }

  /** Like `readable`, for the versions with one schema. Throws `RegistryError` if none is left. */
  requireOne<Version extends { readonly subject: string }>(all: readonly Version[]): Version {
    const found = all.find(({ subject }) => this.may('READ', subject))
    if (found !== undefined) return found
    throw forbidden('User is denied operation READ on each subject with this schema')
  }
}

/** For a program whose own client reads the schemas, so that the cluster applies its ACLs. */
export const ALL_SUBJECTS = new SubjectRights(ANYBODY, '')

export function forbidden(reason: string): RegistryError {
  return new RegistryError(RegistryErrorCode.FORBIDDEN, reason)
}
