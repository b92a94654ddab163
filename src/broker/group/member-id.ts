import type { Random } from '../../env/env.ts'
import { MAX_CLIENT_ID_LENGTH_IN_MEMBER_ID } from './limits.ts'

/**
 * Creates a member id in Kafka's format, which people read: the instance id or client id, followed
 * by a UUID.
 */
export function newMemberId(
  client: { readonly groupInstanceId: string | null; readonly clientId: string },
  random: Random,
): string {
  return `${client.groupInstanceId ?? shortened(client.clientId)}-${uuid(random)}`
}

/**
 * Truncates the client id, but never inside a surrogate pair: the client would send back a
 * different string.
 */
function shortened(clientId: string): string {
  const cut = clientId.slice(0, MAX_CLIENT_ID_LENGTH_IN_MEMBER_ID)
  const last = cut.charCodeAt(cut.length - 1)
  return last >= 0xd800 && last <= 0xdbff ? cut.slice(0, -1) : cut
}

function uuid(random: Random): string {
  const bytes = random.bytes(16)
  bytes[6] = (bytes[6]! & 0x0f) | 0x40
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  const hex = bytes.toString('hex')
  return [
    hex.slice(0, 8),
    hex.slice(8, 12),
    hex.slice(12, 16),
    hex.slice(16, 20),
    hex.slice(20),
  ].join('-')
}
