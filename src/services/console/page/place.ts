import { useEffect, useState } from 'preact/hooks'

/**
 * Returns the parts of the address behind the hash: `#/topics/orders` is `['topics', 'orders']`.
 */
export function usePlace(): readonly string[] {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const changed = () => setHash(location.hash)
    addEventListener('hashchange', changed)
    return () => removeEventListener('hashchange', changed)
  }, [])
  return hash
    .replace(/^#?\//, '')
    .split('/')
    .filter((part) => part !== '')
    .map(decoded)
}

/** Returns the part as it is if somebody has typed it wrongly. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

export function placeOf(...parts: readonly string[]): string {
  return `#/${parts.map(encodeURIComponent).join('/')}`
}
