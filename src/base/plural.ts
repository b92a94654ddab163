/** Returns the form of a noun that goes with `count`. */
export function nounFor(count: number, one: string, many = `${one}s`): string {
  return count === 1 ? one : many
}

/** Returns `1 record`, `2 records` and so on. */
export function countWithNoun(count: number, one: string, many?: string): string {
  return `${count} ${nounFor(count, one, many)}`
}
