export const SIZE_PREFIXES = ['', 'k', 'M', 'G', 'T', 'P']

/** Formats a size such as `0 B`, `12.3 MB` or `120 GB`. */
export function sizeText(bytes: number): string {
  const rounded = Number(bytes.toPrecision(3))
  const power = SIZE_PREFIXES.findLastIndex((_, at) => at === 0 || rounded >= 1_000 ** at)
  return `${rounded / 1_000 ** power} ${SIZE_PREFIXES[power]}B`
}
