import { isUtf8 } from 'node:buffer'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { parseTopicRule } from '../../../config/keys/mqtt.ts'
import type { Credentials, EndUser, ListenerSecurity } from '../../../http/listener-security.ts'
import { confinementOf } from '../../../security/acls/confinement.ts'
import { ANONYMOUS, printPrincipal } from '../../../security/principal.ts'
import { TooManyLogins } from '../../../security/sasl/exchange.ts'
import { Reason } from '../model/reasons.ts'
import { Refusal, type Sessions } from '../model/sessions.ts'
import type { Login, LoginRequest } from './login.ts'
import { OwnTopics } from './topic-rules.ts'
import { UserAccess } from './user-access.ts'

const JSON_WEB_TOKEN = /^eyJ[\w-]*\.[\w-]+\.[\w-]*$/

/** Logs clients in as users of a listener: by password, token or certificate. */
export function listenerLogin(
  security: ListenerSecurity,
  config: BrokerConfig,
  sessions: Sessions,
): Login {
  const rules = config.get('ottla.mqtt.device.topics').map(parseTopicRule)
  const confinement = confinementOf(config)
  return async (request) => {
    const { clientId } = request
    const user = await userOf(security, request).catch((error: unknown) => {
      throw error instanceof TooManyLogins ? new Refusal(Reason.serverBusy, error.message) : error
    })
    const principal = printPrincipal(user.principal)
    // The user name of CONNECT is only a claim: without SASL nothing has checked it.
    const name = principal === printPrincipal(ANONYMOUS) ? undefined : user.principal.name
    const ownTopics = confinement?.appliesTo(principal)
      ? new OwnTopics(rules, name, clientId)
      : undefined
    const access = new UserAccess(user, clientId, sessions, ownTopics)
    const owner = name === undefined ? '' : principal
    return { owner, access, sessions, lifetimeMs: user.lifetimeMs }
  }
}

async function userOf(security: ListenerSecurity, request: LoginRequest): Promise<EndUser> {
  const { certificate, remoteAddress } = request
  for (const proof of proofsOf(request)) {
    const user = await security.logIn({
      authorization: undefined,
      certificate,
      remoteAddress,
      ...proof,
    })
    if (user !== undefined) return user
  }
  if (request.password === undefined) {
    throw new Refusal(Reason.notAuthorized, 'this port needs a login')
  }
  throw new Refusal(Reason.badUserNameOrPassword, 'the user name or the password is wrong')
}

/** Returns the credentials to try in turn: the password may be a token or a user's password. */
function proofsOf({ userName: username, password }: LoginRequest): Partial<Credentials>[] {
  if (password === undefined || !isUtf8(password)) return [{}]
  const text = password.toString()
  const ofUser = username ? { login: { username, password: text } } : {}
  return JSON_WEB_TOKEN.test(text) ? [{ authorization: `Bearer ${text}` }, ofUser] : [ofUser]
}
