import type { HttpRequest } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { type EndUser, type ListenerSecurity, logIn } from '../../../http/listener-security.ts'
import { ANONYMOUS, printPrincipal } from '../../../security/principal.ts'
import { REALM } from '../gateway.ts'

export interface Caller {
  readonly user: EndUser
  /** The user's principal, or the remote address if there is no login. */
  readonly name: string
}

function callerOf(user: EndUser, { remoteAddress }: HttpRequest): Caller {
  const principal = printPrincipal(user.principal)
  return { user, name: principal === printPrincipal(ANONYMOUS) ? remoteAddress : principal }
}

/**
 * Like `logIn`, but also takes `authorization` from the query, since browsers set no headers for an
 * EventSource or a WebSocket. The query has priority over a password that a browser remembers.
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
  // No challenge is sent, because it would make the browser ask its user for a password.
  throw new HttpError(401, 'Unauthorized')
}
