import { useEffect, useState } from 'preact/hooks'
import { escapeDots, unescapeDots } from '../path-names.ts'

/** The address behind the hash: `#/topics/orders?search=a` has the parts `topics` and `orders`. */
export interface PageAddress {
  readonly parts: readonly string[]
  readonly query: URLSearchParams
}

export function usePlace(): PageAddress {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const changed = () => setHash(location.hash)
    addEventListener('hashchange', changed)
    changed()
    return () => removeEventListener('hashchange', changed)
  }, [])
  const [, path = '', query = ''] = /^#?([^?]*)(?:\?(.*))?$/.exec(hash) ?? []
  const parts = path.split('/').filter((part) => part !== '')
  return { parts: parts.map(decoded), query: new URLSearchParams(query) }
}

/** Percent-decodes a part of the address, or returns it as it is if it is malformed. */
function decoded(part: string): string {
  try {
    return unescapeDots(decodeURIComponent(part))
  } catch {
    return part
  }
}

export function pathOf(...parts: readonly (string | number)[]): string {
  return parts.map((part) => encodeURIComponent(escapeDots(`${part}`))).join('/')
}

export function placeOf(...parts: readonly (string | number)[]): string {
  return `#/${pathOf(...parts)}`
}

/** Returns a copy with other values. An empty text removes a parameter. */
export function changeQuery(
  query: URLSearchParams,
  changes: Readonly<Record<string, string>>,
): URLSearchParams {
  const copy = new URLSearchParams(query)
  for (const [name, value] of Object.entries(changes)) {
    if (value === '') copy.delete(name)
    else copy.set(name, value)
  }
  return copy
}

/** Puts the query into the address. `replaceState` keeps each typed letter out of the history. */
export function ask(query: URLSearchParams, how: 'pushState' | 'replaceState' = 'pushState'): void {
  const [path] = location.hash.split('?')
  const hash = `${path || '#/'}${query.size === 0 ? '' : `?${query}`}`
  if (hash === location.hash) return
  history[how](null, '', hash)
  dispatchEvent(new Event('hashchange'))
}
