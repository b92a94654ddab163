import type { HttpRequest } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { type EndUser, type ListenerSecurity, logIn } from '../../../http/listener-security.ts'
import { ANONYMOUS, printPrincipal } from '../../../security/principal.ts'
import { REALM } from '../gateway.ts'

/** Who subscribes. */
export interface Caller {
  readonly user: EndUser
  /** The user, or without a login the address. */
  readonly name: string
}

function callerOf(user: EndUser, { remoteAddress }: HttpRequest): Caller {
  const principal = printPrincipal(user.principal)
  return { user, name: principal === printPrincipal(ANONYMOUS) ? remoteAddress : principal }
}

/**
 * Like `logIn`, but the value of the header may be in the query: browsers set no headers for an
 * EventSource or a WebSocket. The query comes first, since they add remembered passwords
 * themselves.
 */
export async function logInCaller(
  security: ListenerSecurity,
  request: HttpRequest,
): Promise<Caller> {
  const { certificate, remoteAddress } = request
  const authorization = request.query.get('authorization')
  if (authorization === null) return callerOf(await logIn(security, request, REALM), request)
  const user = await security.logIn({ authorization, certificate, remoteAddress })
  if (user !== undefined) return callerOf(user, request)
  // Without a challenge, which would make the browser ask its user for a password.
  throw new HttpError(401, 'Unauthorized')
}
