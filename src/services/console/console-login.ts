import type { KafkaClient } from '../../client/kafka-client.ts'
import { Publisher } from '../../client/publisher.ts'
import type { HttpRequest } from '../../env/env.ts'
import {
  ANYBODY,
  type EndUser,
  type ListenerSecurity,
  logIn,
  loginRequired,
} from '../../http/listener-security.ts'
import { ANONYMOUS } from '../../security/principal.ts'
import { SubjectRights } from '../schemas/subject-rights.ts'
import { ClusterLogins, mayRead } from './cluster-logins.ts'
import { LOGGED_OUT } from './data.ts'
import { isLocal } from './write-access.ts'

/** Who sent a request, and the clients that act for them. */
export interface Caller {
  /** The visitor's rights. Check them before using `client`, which may have more. */
  readonly user: EndUser
  readonly client: KafkaClient
  readonly publisher: Publisher
  /** Why this visitor may change nothing, even if the console allows writes. */
  readonly whyReadOnly: string | undefined
  /** Reports whether the visitor may see schemas, which the console reads with its own client. */
  maySeeSchemas(): Promise<boolean>
}

export interface ConsoleLoginOptions {
  readonly client: KafkaClient
  readonly security: ListenerSecurity
  readonly schemasTopic: string
  readonly writes: boolean
  readonly isStandalone: boolean
}

const REALM = 'ottla-console'
const LOGGED_OUT_HEADER = `Basic ${btoa(`${LOGGED_OUT.user}:${LOGGED_OUT.password}`)}`
const NEEDS_LOGIN = 'a change from another machine needs a login, and'
const NO_LISTENER_LOGIN = `${NEEDS_LOGIN} the listener of this console has neither SASL nor client certificates`
const NO_CLUSTER_LOGIN = `${NEEDS_LOGIN} this console connects to its cluster without SASL`

/** Throws `HttpError`, which asks for a login, until the browser has replaced its password. */
export function requireLoggedOut(request: HttpRequest): void {
  if (request.header('authorization') !== LOGGED_OUT_HEADER) throw loginRequired(REALM)
}

/** Authenticates visitors: against the listener beside a broker, or else against the cluster. */
export class ConsoleLogin {
  readonly #options: ConsoleLoginOptions
  readonly #publisher: Publisher
  readonly #logins: ClusterLogins | undefined

  constructor(options: ConsoleLoginOptions) {
    const { client, writes, isStandalone } = options
    this.#options = options
    this.#publisher = new Publisher(client)
    const hasLogins = writes && isStandalone && client.settings.sasl !== undefined
    this.#logins = hasLogins ? new ClusterLogins(client) : undefined
  }

  /** Identifies the sender of a request. Rejects with `HttpError`, or the errors of the client. */
  async of(request: HttpRequest): Promise<Caller> {
    const { client, security, schemasTopic, isStandalone } = this.#options
    // This is no attempt to log in, so it must not count as one that has failed.
    if (request.header('authorization') === LOGGED_OUT_HEADER) throw loginRequired(REALM)
    if (this.#logins !== undefined && !isLocal(request))
      return this.#inCluster(this.#logins, request)
    const user = await logIn(security, request, REALM)
    const isKnown = user.principal.name !== ANONYMOUS.name || isLocal(request)
    return {
      user,
      client,
      publisher: this.#publisher,
      whyReadOnly: isKnown ? undefined : isStandalone ? NO_CLUSTER_LOGIN : NO_LISTENER_LOGIN,
      maySeeSchemas: async () => new SubjectRights(user, schemasTopic).maySome('READ'),
    }
  }

  /** Forgets what is known of the cluster, whose data was replaced. */
  forget(): void {
    this.#publisher.forget()
  }

  close(): void {
    this.#publisher.close()
    this.#logins?.close()
  }

  async #inCluster(logins: ClusterLogins, request: HttpRequest): Promise<Caller> {
    const { principal, client, publisher } = await logins.of(request, REALM)
    return {
      // The cluster applies the ACLs and quotas.
      user: { ...ANYBODY, principal },
      client,
      publisher,
      whyReadOnly: undefined,
      maySeeSchemas: () => mayRead(client, this.#options.schemasTopic),
    }
  }
}
