import { searchFor } from './text-search.ts'

/** Reports whether `pattern` matches the whole name, in linear time. `*` stands for any text. */
export function matchesPattern(pattern: string, name: string): boolean {
  const [first = '', ...parts] = pattern.split('*')
  const last = parts.pop()
  if (last === undefined) return name === first
  if (!name.startsWith(first)) return false
  // The earliest place of each part leaves the most room for the others.
  let from = first.length
  for (const part of parts) {
    const found = searchFor(part)(name, from)
    if (found < 0) return false
    from = found + part.length
  }
  return name.length - last.length >= from && name.endsWith(last)
}
