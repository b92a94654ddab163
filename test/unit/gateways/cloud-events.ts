// CloudEvents as their SDK for JavaScript sends them. That SDK does not declare support for Node 26,
// so only the suite `http` installs it.
export interface Event {
  readonly data: unknown
  readonly [attribute: string]: unknown
}

export const MODES = ['binary', 'structured'] as const

/** The names of attributes begin with `ce-` in HTTP, and with `ce_` in Kafka. */
export function messageOf(event: Event, mode: (typeof MODES)[number], prefix: 'ce-' | 'ce_') {
  if (mode === 'structured') {
    const headers = { 'content-type': 'application/cloudevents+json; charset=utf-8' }
    return { headers, body: JSON.stringify(event) }
  }
  const { data, datacontenttype = 'application/json', ...attributes } = event
  const named = Object.entries(attributes).map(([name, value]) => [prefix + name, value])
  const headers = { 'content-type': datacontenttype, ...Object.fromEntries(named) }
  return { headers, body: JSON.stringify(data) }
}

export function eventOf(headers: Record<string, unknown>, body: string, prefix: 'ce-' | 'ce_') {
  const type = String(headers['content-type'])
  if (type.startsWith('application/cloudevents+json')) return JSON.parse(body)
  const attributes = Object.entries(headers)
    .filter(([name]) => name.startsWith(prefix))
    .map(([name, value]) => [name.slice(prefix.length), value])
  return { ...Object.fromEntries(attributes), data: JSON.parse(body) }
}
