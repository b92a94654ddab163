import { unescape as unescaped } from 'node:querystring'
import { refusalFor } from '../../../../services/refusals.ts'
import type { Admission, LoginRequest } from '../../access/login.ts'
import { UserAccess } from '../../access/user-access.ts'
import { Reason } from '../../model/reasons.ts'
import { Refusal } from '../../model/sessions.ts'
import { admits, type Identity, isForDevice, parseToken, signedIdOf } from '../devices/tokens.ts'
import { maySubscribe } from '../devices/topics.ts'
import type { Hub } from '../hub.ts'
import { DeviceConnection } from './connection.ts'

/** Devices have client ids of their own, which no user of the listener can take over. */
const OWNER = 'iot-hub'
const MAX_MODEL_ID_LENGTH = 2_048

/** A device has the rights of its owner, but it subscribes only to the topics of a device. */
class DeviceAccess extends UserAccess {
  override refusalToSubscribe(filter: string): number {
    return maySubscribe(filter, this.clientId) ? Reason.success : Reason.notAuthorized
  }
}

export async function logInDevice(hub: Hub, request: LoginRequest): Promise<Admission> {
  const identity = await identify(hub, request).catch(refuse)
  const { deviceId, device } = identity
  const { address, ...principal } = device.creator
  const user = hub.context.userOf(principal, address)
  if (user.isDeleted())
    throw new Refusal(Reason.notAuthorized, 'the owner of the device is deleted')
  const access = new DeviceAccess(user, deviceId, hub.sessions, undefined)
  return {
    owner: OWNER,
    access,
    lifetimeMs: identity.validMs,
    sessions: {
      open: (request, link) => DeviceConnection.open(hub, identity, request, link).catch(refuse),
    },
  }
}

async function identify(
  hub: Hub,
  { clientId, userName, password }: LoginRequest,
): Promise<Identity> {
  const notAuthorized = (text: string) => new Refusal(Reason.notAuthorized, text)
  const token = parseToken(password?.toString() ?? '')
  if (token === undefined) throw notAuthorized('this is no shared access signature of a device')
  const [, named, query = ''] = /^[^/]+\/([^/]+)(?:\/(.*))?$/s.exec(userName ?? '') ?? []
  const isNamed = named !== undefined && (named === clientId || unescaped(named) === clientId)
  if (!isNamed || !isForDevice(token, clientId)) {
    throw notAuthorized('the client id, the user name and the token must name the same device')
  }
  // An SDK signs by the time of the machine, also when a test has advanced that of the broker.
  const nowMs = Math.min(hub.context.env.clock.now(), hub.client.world.clock.now())
  const validMs = Number(token.expiry) * 1000 - nowMs
  if (validMs <= 0) throw notAuthorized('the token has expired')
  await hub.store.catchUp()
  const device = hub.store.device(clientId)
  if (!admits(device, token)) throw notAuthorized('no enabled device has this id and this key')
  const signedId = signedIdOf(token) ?? clientId
  const namesake = signedId === clientId ? undefined : hub.store.device(signedId)
  // Two devices may share a key. The token of one must not open the other, even if it is disabled.
  if (namesake !== undefined && admits({ ...namesake, status: 'enabled' }, token)) {
    throw notAuthorized('the token is that of another device')
  }
  const modelId = new URLSearchParams(query).get('model-id')?.slice(0, MAX_MODEL_ID_LENGTH) ?? ''
  return { deviceId: clientId, device, token, validMs, modelId }
}

function refuse(error: unknown): never {
  const refusal = refusalFor(error)
  throw refusal === undefined ? error : new Refusal(Reason.serverUnavailable, refusal.message)
}
