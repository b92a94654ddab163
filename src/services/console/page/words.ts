const integers = new Intl.NumberFormat('en')
const UNITS = ['B', 'KB', 'MB', 'GB', 'TB']

/** `1,234`; a dash for what is not known. */
export function count(value: number | undefined): string {
  return value === undefined ? '–' : integers.format(value)
}

/** `3 topics`, `1 topic`. */
export function counted(value: number, noun: string): string {
  return `${count(value)} ${noun}${value === 1 ? '' : 's'}`
}

/** `1.2 MB` */
export function size(bytes: number | undefined): string {
  if (bytes === undefined) return '–'
  const power = bytes < 1 ? 0 : Math.min(Math.floor(Math.log10(bytes) / 3), UNITS.length - 1)
  const value = bytes / 1000 ** power
  return `${value >= 100 || power === 0 ? Math.round(value) : value.toFixed(1)} ${UNITS[power]}`
}

/** The end of what a Date with four digits for the year can express. */
const LATEST_MS = Date.UTC(9999, 11, 31)

/** `Europe/Vienna` */
export const zone = Intl.DateTimeFormat().resolvedOptions().timeZone

/** `2026-12-24 18:00:00.000`, in the time of the reader. */
export function time(ms: number): string {
  if (ms < 0) return 'no time'
  // Producers that send microseconds or nanoseconds.
  if (ms > LATEST_MS) return String(ms)
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000)
  return local.toISOString().replace('T', ' ').replace('Z', '')
}
