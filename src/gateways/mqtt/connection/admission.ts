import type { Socket } from '../../../env/env.ts'
import type { ClientAccess } from '../access/login.ts'
import { Reason } from '../model/reasons.ts'
import { type Link, Refusal, type Session } from '../model/sessions.ts'
import type { ConnackProperties } from '../packets/encode.ts'
import type { Connect } from '../packets/packets.ts'
import { TOPIC_ALIAS_MAXIMUM } from './aliases.ts'
import type { ConnectionContext } from './context.ts'
import { RECEIVE_MAXIMUM } from './receive-maximum.ts'

const MAX_CLIENT_ID_BYTES = 1_024

export interface Admitted {
  readonly session: Session
  readonly access: ClientAccess
  readonly connack: ConnackProperties
  readonly lifetimeMs: number | undefined
}

/** Returns the client's id, or assigns one. Throws `Refusal`. */
export function clientIdOf(connect: Connect, { random }: ConnectionContext): string {
  const { clientId, version, cleanStart } = connect
  if (Buffer.byteLength(clientId) > MAX_CLIENT_ID_BYTES) {
    const text = `a client id may have ${MAX_CLIENT_ID_BYTES} bytes`
    throw new Refusal(Reason.clientIdentifierNotValid, text)
  }
  if (clientId !== '') return clientId
  // An assigned id has 23 characters, which every server must accept if the client reuses it.
  if (version === 5 || (version === 4 && cleanStart)) {
    return `ottla${random.bytes(9).toString('hex')}`
  }
  throw new Refusal(Reason.clientIdentifierNotValid, 'this session needs a client id')
}

/**
 * Logs a client in and opens its session. Resolves to undefined, and leaves its earlier session
 * alone, if the connection is over by the end of the login. Rejects with `Refusal`.
 */
export async function admit(
  { login, settings }: ConnectionContext,
  { peerCertificate: certificate, addresses: { remoteAddress } }: Socket,
  connect: Connect,
  clientId: string,
  link: Link & { readonly isOver: boolean },
): Promise<Admitted | undefined> {
  const { userName, password, cleanStart, expirySeconds, receiveMaximum, will } = connect
  if (connect.authenticationMethod !== undefined) {
    const text = 'no Authentication Method is supported: use a password or a certificate'
    throw new Refusal(Reason.badAuthenticationMethod, text)
  }
  const loginRequest = { clientId, userName, password, certificate, remoteAddress }
  const { owner, access, sessions, lifetimeMs } = await login(loginRequest)
  if (link.isOver) return undefined
  const request = { owner, clientId, cleanStart, expirySeconds, receiveMaximum, will, access }
  const session = await sessions.open(request, link)
  const connack = {
    isSessionPresent: session.isPresent,
    receiveMaximum: RECEIVE_MAXIMUM,
    maxPacketBytes: settings.maxPacketBytes,
    topicAliasMaximum: TOPIC_ALIAS_MAXIMUM,
    assignedClientId: connect.clientId === '' ? clientId : undefined,
    expirySeconds: session.expirySeconds === expirySeconds ? undefined : session.expirySeconds,
    keepAliveSeconds: serverKeepAlive(connect, settings.maxKeepAliveSeconds),
  }
  return { session, access, connack, lifetimeMs }
}

/** Returns the keep-alive to impose, if any. Clients before MQTT 5 cannot be told of one. */
function serverKeepAlive({ version, keepAliveSeconds }: Connect, maxSeconds: number | null) {
  if (maxSeconds === null || version < 5) return undefined
  return keepAliveSeconds === 0 || keepAliveSeconds > maxSeconds ? maxSeconds : undefined
}
