/** Decides whose rights apply to stored work, such as a query, that outlasts its user's request. */
import type { Logger } from '../env/env.ts'
import { HttpError } from '../http/http-error.ts'
import { ANYBODY, type EndUser } from '../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../security/acls/acl.ts'
import { type Principal, printPrincipal } from '../security/principal.ts'
import type { ServiceContext } from './service.ts'

/** An owner or an editor, as it is stored. */
export interface StoredUser {
  readonly principal: Principal
  /** The user's IP address, for ACLs that name a host. */
  readonly address: string
}

export interface Ownership<User = StoredUser> {
  /** The user who owns the work. Without an owner, the work has the rights of the node. */
  readonly owner?: User | null | undefined
  /**
   * The other users who have chosen what the work reads or where that goes. The work needs their
   * rights too, or an edit would lend them the owner's.
   */
  readonly editors?: readonly User[] | undefined
}

export const MAX_EDITORS = 32

type Named = Pick<StoredUser, 'principal'>

export function storedUser({ principal }: EndUser, address: string): StoredUser {
  const { byToken: _, ...kept } = principal
  return { principal: kept, address }
}

/** Returns the editors after an edit by this user. Throws `HttpError`. */
export function editorsAfter<User extends Named>(
  { owner, editors = [] }: Ownership<User>,
  editor: User,
): readonly User[] {
  const name = printPrincipal(editor.principal)
  if ([owner, ...editors].some((each) => each && printPrincipal(each.principal) === name)) {
    return editors
  }
  if (editors.length < MAX_EDITORS) return [...editors, editor]
  throw new HttpError(403, `${MAX_EDITORS} users besides its owner have edited it; adopt it first`)
}

/** Refuses an edit after which `work`, such as "the query totals", could not run. */
export function keepsOwner(refusal: string, work: string): HttpError {
  return new HttpError(403, `${refusal}; ${work} keeps its owner until somebody adopts it`)
}

/** Returns the names of the owner and the editors, as users are shown them. */
export function describeOwnership({ owner, editors = [] }: Ownership<Named>) {
  return {
    owner: owner ? printPrincipal(owner.principal) : null,
    editors: editors.map(({ principal }) => printPrincipal(principal)),
  }
}

/** The current rights that the owner and all editors share. Methods return a refusal, if any. */
export class OwnerRights {
  /** The owner of the work, whose quotas apply. */
  readonly owner: EndUser
  readonly #users: readonly EndUser[]

  constructor(owner: EndUser, editors: readonly EndUser[] = []) {
    this.owner = owner
    this.#users = [owner, ...editors]
  }

  whyDeleted(): string | undefined {
    const deleted = this.#users.find((user) => user.isDeleted())
    return deleted && `${this.#nameOf(deleted)} is deleted`
  }

  /** Returns a refusal unless all users pass `may`. `what` completes "User:ann may not …". */
  whyNot(what: string, may: (user: EndUser) => boolean): string | undefined {
    const refused = this.#users.find((user) => !may(user))
    return refused && (this.whyDeleted() ?? `${this.#nameOf(refused)} may not ${what}`)
  }

  whyNotOnTopic(operation: 'READ' | 'WRITE', topic: string): string | undefined {
    const what = `${operation === 'READ' ? 'read' : 'write to'} the topic ${topic}`
    return this.whyNot(what, (user) => user.may(Operation[operation], ResourceType.TOPIC, topic))
  }

  whyNotInGroup(group: string): string | undefined {
    const mayRead = (user: EndUser) => user.may(Operation.READ, ResourceType.GROUP, group)
    return this.whyNot(`read in the group ${group}`, mayRead)
  }

  /** Returns why the work may not open connections. One owner's or editor's right suffices. */
  whyNotConnect(): string | undefined {
    const users = this.#users.filter((user) => user !== ANYBODY)
    if (users.length === 0 || users.some(mayConnect)) return undefined
    const what = 'make a node open connections or files, which needs ALTER_CONFIGS on the cluster'
    return this.whyNot(what, mayConnect)
  }

  #nameOf(user: EndUser): string {
    const name = printPrincipal(user.principal)
    return user === this.owner ? name : `${name}, who has edited it,`
  }
}

/** Whether the user may make a node open connections or files. */
export function mayConnect(user: EndUser): boolean {
  return user.may(Operation.ALTER_CONFIGS, ResourceType.CLUSTER, CLUSTER_NAME)
}

/** Returns a function that finds the rights of stored work. It is cheap for the same objects. */
export function ownerRightsIn<User extends Named>(
  context: Pick<ServiceContext, 'userOf'>,
  addressOf: (user: User) => string,
): (work: Ownership<User>) => OwnerRights {
  const users = new WeakMap<User, EndUser>()
  const userOf = (user: User) =>
    users.getOrInsertComputed(user, () => context.userOf(user.principal, addressOf(user)))
  return ({ owner, editors = [] }) =>
    new OwnerRights(owner ? userOf(owner) : ANYBODY, editors.map(userOf))
}

/** Tells the log when a subscription stops for lack of a right, and when it goes on. */
export class RefusedWork {
  readonly #logger: Logger
  /** The reason for each refused subscription, by its name. */
  #reasons = new Map<string, string>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  get hasAny(): boolean {
    return this.#reasons.size > 0
  }

  /** Takes all subscriptions of this node, and returns those that are not refused. */
  without<Work extends { readonly name: string }>(
    all: readonly Work[],
    refusalOf: (work: Work) => string | undefined,
  ): Work[] {
    const before = this.#reasons
    this.#reasons = new Map()
    return all.filter((work) => {
      const [subscription, reason] = [work.name, refusalOf(work)]
      if (reason !== undefined) this.#reasons.set(subscription, reason)
      if (reason === before.get(subscription)) return reason === undefined
      if (reason === undefined) this.#logger.info({ subscription }, 'a subscription goes on')
      else this.#logger.warn({ subscription, reason }, 'a subscription waits for a right')
      return reason === undefined
    })
  }
}
