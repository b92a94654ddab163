/** The MQTT topics of a device. Those below `$iothub` are private to each connection. */
import { covers } from '../../model/filters.ts'

/** What a device asks for by publishing. */
export type Request =
  | { readonly kind: 'telemetry'; readonly bag: string }
  | { readonly kind: 'get twin'; readonly requestId: string }
  | { readonly kind: 'report'; readonly requestId: string; readonly version: string | undefined }
  | { readonly kind: 'answer'; readonly requestId: string; readonly status: number }

/** Parses the topic of a PUBLISH. Returns undefined if the device may not publish to it. */
export function requestIn(topic: string, deviceId: string): Request | undefined {
  const [, id, bag = ''] = /^devices\/([^/]+)\/messages\/events(?:\/(.*))?$/s.exec(topic) ?? []
  if (id !== undefined) return isSpelling(id, deviceId) ? { kind: 'telemetry', bag } : undefined
  const [, path = '', query = ''] = /^\$iothub\/([^?]*?)\/?\?(.{0,1024})$/s.exec(topic) ?? []
  const field = (name: string) =>
    query
      .split('&')
      .find((pair) => pair.startsWith(`${name}=`))
      ?.slice(name.length + 1)
  const requestId = field('$rid')
  if (requestId === undefined) return undefined
  if (path === 'twin/GET') return { kind: 'get twin', requestId }
  if (path === 'twin/PATCH/properties/reported') {
    return { kind: 'report', requestId, version: field('$version') }
  }
  const [, status] = /^methods\/res\/(-?\d{1,10})$/.exec(path) ?? []
  return status === undefined ? undefined : { kind: 'answer', requestId, status: Number(status) }
}

const MAX_FILTER_LENGTH = 512

export function maySubscribe(filter: string, deviceId: string): boolean {
  if (filter.length > MAX_FILTER_LENGTH) return false
  const [, id] = /^devices\/([^/]+)\/messages\/devicebound\/[#+]$/.exec(filter) ?? []
  return id === undefined ? /^\$iothub\/(methods|twin)\//.test(filter) : isSpelling(id, deviceId)
}

/** Returns how the topics of commands begin, if this is a filter for them. */
export function commandPrefixOf(filter: string): string | undefined {
  return filter.startsWith('devices/') ? filter.slice(0, -1) : undefined
}

export function methodTopic(name: string, requestId: string): string {
  return `$iothub/methods/POST/${name}/?$rid=${requestId}`
}

export function twinResponseTopic(status: number, requestId: string, version?: number): string {
  const more = version === undefined ? '' : `&$version=${version}`
  return `$iothub/twin/res/${status}/?$rid=${requestId}${more}`
}

export function desiredTopic(version: number): string {
  return `$iothub/twin/PATCH/properties/desired/?$version=${version}`
}

export function isSubscribed(
  subscriptions: Iterable<readonly [filter: string, qos: number]>,
  topic: string,
): boolean {
  const levels = topic.split('/')
  return [...subscriptions].some(([filter]) => covers(filter.split('/'), levels))
}

/** True if the text is the device id. Some SDKs URL-encode the id, and others do not. */
function isSpelling(text: string, deviceId: string): boolean {
  return text === deviceId || text === encodeURIComponent(deviceId)
}
