// Some keys take a path or something else. These functions tell the forms of their values apart.

/** A name has at least two characters, so that a path with a drive letter is no pair. */
const PAIR = /^([^\s:]{2,})\s*:\s*([^\s:]+)$/

export function isFileUrl(value: string): boolean {
  // The parser of URLs drops control characters, also within the scheme.
  return URL.canParse(value) ? new URL(value).protocol === 'file:' : /^file:/i.test(value)
}

export function isInlineJson(value: string): boolean {
  return /^[[{]/.test(value)
}

/** Matches each item of a list with NAME:TOPIC. Returns undefined if none has that form. */
export function subscriptionPairs(value: string): (RegExpExecArray | null)[] | undefined {
  const parts = value.split(',').map((part) => part.trim())
  const pairs = parts.filter((part) => part !== '').map((part) => PAIR.exec(part))
  return pairs.every((pair) => pair === null) ? undefined : pairs
}
