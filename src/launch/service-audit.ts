import { AsyncLocalStorage } from 'node:async_hooks'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Http, HttpRequest, HttpResponse } from '../env/env.ts'
import type { EndUser, ListenerSecurity } from '../http/listener-security.ts'
import { Operation, ResourceType } from '../security/acls/acl.ts'
import type { AuditLog } from '../security/audit-log.ts'
import { printPrincipal } from '../security/principal.ts'
import type { ServiceContext } from '../services/service.ts'

/** What one HTTP request has asked of the ACLs. */
interface Asked {
  principal: string | undefined
  isOver: boolean
  readonly changes: Set<string>
  refusal: string | undefined
}

const CHANGES: ReadonlySet<Operation> = new Set([
  Operation.CREATE,
  Operation.DELETE,
  Operation.ALTER,
  Operation.ALTER_CONFIGS,
])
const nameIn = (codes: Readonly<Record<string, number>>, code: number) =>
  Object.keys(codes).find((name) => codes[name] === code)

type Ports = Pick<ServiceContext, 'env' | 'security'>

/**
 * Returns ports that write the audit log, since the broker sees only the client of the node. A
 * service asks the ACLs before it acts for a user. So a request that asks for the right to change
 * something is a change, and no route has to say so.
 */
export function addAuditing(
  { env, security }: Ports,
  log: AuditLog,
  service: string,
  config: BrokerConfig,
): Ports {
  const audit = new ServiceAudit(log, service, config)
  return { env: { ...env, http: audit.http(env.http) }, security: audit.security(security) }
}

/** The two halves of `addAuditing`, for a port that opens before it knows its users. */
export class ServiceAudit {
  /** While this is false, HTTP requests are not watched, which would slow the whole process. */
  isEnabled = true
  readonly #log: AuditLog
  readonly #service: string
  readonly #schemasTopic: string
  readonly #requests = new AsyncLocalStorage<Asked>()

  constructor(log: AuditLog, service: string, config: BrokerConfig) {
    this.#log = log
    this.#service = service
    this.#schemasTopic = config.get('ottla.schema.registry.topic')
  }

  /** `changesNothing` exempts further requests, besides those with GET and HEAD. */
  http(http: Http, changesNothing?: (request: HttpRequest) => boolean): Http {
    const listen: Http['listen'] = (options) =>
      http.listen({
        ...options,
        respond: async (request) => {
          if (!this.isEnabled) return options.respond(request)
          const changes = new Set<string>()
          const asked: Asked = { principal: undefined, isOver: false, changes, refusal: undefined }
          const response = await this.#requests.run(asked, options.respond, request)
          asked.isOver = true
          if (changesNothing?.(request)) changes.clear()
          this.#responded(request, asked, response)
          return response
        },
      })
    return { ...http, listen }
  }

  security(security: ListenerSecurity): ListenerSecurity {
    const { accessKeys } = security
    return {
      ...security,
      logIn: async (credentials) => {
        const { authorization, login, certificate, remoteAddress } = credentials
        const user = await security.logIn(credentials)
        // A request without credentials, such as a browser's first one, is not a failed login.
        const hasTried = (authorization ?? login ?? certificate) !== undefined
        return user === undefined && !hasTried ? undefined : this.#watched(user, remoteAddress)
      },
      accessKeys: accessKeys && {
        ...accessKeys,
        logIn: async (keyId, signed, remoteAddress) =>
          this.#watched(await accessKeys.logIn(keyId, signed, remoteAddress), remoteAddress),
      },
    }
  }

  #watched(user: EndUser | undefined, remoteAddress: string): EndUser | undefined {
    const service = this.#service
    const entry = { remoteAddress, errors: [], more: { service } }
    if (user === undefined) {
      this.#log.refused({ api: 'login', what: undefined, ...entry }, service)
      return undefined
    }
    const principal = printPrincipal(user.principal)
    const may: EndUser['may'] = (operation, type, name) => {
      const isAllowed = user.may(operation, type, name)
      const isChange =
        CHANGES.has(operation) || (operation === Operation.WRITE && name === this.#schemasTopic)
      if (isAllowed && !isChange) return true
      const what = `${nameIn(Operation, operation)} ${nameIn(ResourceType, type)} ${name}`
      const asked = this.#requests.getStore()
      if (asked?.isOver === false && (asked.principal ?? principal) === principal) {
        asked.principal = principal
        if (isChange) asked.changes.add(what)
        if (!isAllowed) asked.refusal = what
      } else if (!isAllowed) {
        // This refusal belongs to a connection or a stream, so it cannot wait for a response.
        this.#log.refused({ api: service, principal, what: [what], ...entry }, service)
      }
      return isAllowed
    }
    return { ...user, may }
  }

  /** Logs a finished request. A denial counts only if it failed, as listings filter by ACLs. */
  #responded(request: HttpRequest, asked: Asked, { status, headers }: HttpResponse): void {
    const { principal, changes, refusal } = asked
    if (principal === undefined) return
    const { method, path, remoteAddress } = request
    // On other ports the header has no meaning, and a caller could disguise a request with it.
    const target = this.#service === 'kinesis' ? request.header('x-amz-target') : undefined
    const api = target ?? `${method} ${path}`
    const grpcStatus = headers['grpc-status'] ?? '0'
    const errors = [
      ...(status >= 400 ? [`HTTP ${status}`] : []),
      ...(grpcStatus === '0' ? [] : [`gRPC ${grpcStatus}`]),
    ]
    const entry = { api, principal, remoteAddress, errors, more: { service: this.#service } }
    if (refusal !== undefined && errors.length > 0) {
      this.#log.refused({ what: [...changes.add(refusal)], ...entry }, this.#service)
    } else if (changes.size > 0 && method !== 'GET' && method !== 'HEAD') {
      this.#log.changed({ what: [...changes], ...entry })
    }
  }
}
