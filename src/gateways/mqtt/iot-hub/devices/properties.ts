/** Properties of messages: URL-encoded at the end of an MQTT topic, and as headers of records. */
import type { Header } from '../../model/sessions.ts'

export const EXPIRY_HEADER = 'absolute-expiry-time'

/** Maps the MQTT names of system properties to the names that they have in Event Hubs. */
const SYSTEM_NAMES: ReadonlyMap<string, string> = new Map([
  ['$.mid', 'message-id'],
  ['$.cid', 'correlation-id'],
  ['$.uid', 'user-id'],
  ['$.to', 'to'],
  ['$.ct', 'content-type'],
  ['$.ce', 'content-encoding'],
  ['$.exp', EXPIRY_HEADER],
  ['$.ctime', 'iothub-creation-time-utc'],
  ['$.ifid', 'iothub-interface-id'],
  ['$.sub', 'dt-subject'],
])
/** Maps header names back to the system properties that the device SDKs know in a command. */
const MQTT_NAMES = new Map(
  [...SYSTEM_NAMES]
    .filter(([name]) => /^\$\.(mid|cid|uid|ct|ce|exp)$/.test(name))
    .map(([name, header]) => [header, name]),
)

/** Parses URL-encoded properties. A name without `=` has the value null; a stray `%` is kept. */
export function headersIn(bag: string): Header[] {
  return bag
    .replace(/^\?/, '')
    .split('&')
    .filter((pair) => pair !== '')
    .map((pair) => {
      const at = pair.indexOf('=')
      const name = unescaped(at < 0 ? pair : pair.slice(0, at)).toString()
      return {
        key: SYSTEM_NAMES.get(name) ?? name,
        value: at < 0 ? null : unescaped(pair.slice(at + 1)),
      }
    })
}

export function bagOf(headers: readonly Header[]): string {
  return headers
    .map(({ key, value }) => {
      const name = escaped(Buffer.from(MQTT_NAMES.get(key) ?? key))
      return value === null ? name : `${name}=${escaped(value)}`
    })
    .join('&')
}

export function textHeader(key: string, text: string): Header {
  return { key, value: Buffer.from(text) }
}

function unescaped(text: string): Buffer {
  if (!text.includes('%')) return Buffer.from(text)
  const bytes = Buffer.from(text).toString('latin1')
  const byteOf = (_: string, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))
  return Buffer.from(bytes.replace(/%([\da-f]{2})/gi, byteOf), 'latin1')
}

/** URL-encodes bytes. Invalid UTF-8 becomes U+FFFD, since the SDK for Node.js throws at it. */
function escaped(bytes: Buffer): string {
  return encodeURIComponent(bytes.toString())
}
