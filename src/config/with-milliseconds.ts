import { durationMs, isDuration } from '../base/duration.ts'

/** Converts a value such as that of `retention.ms=7d`, since brokers take only milliseconds. */
export function inMilliseconds(key: string, value: string): string {
  return key.endsWith('.ms') && isDuration(value) ? String(Math.round(durationMs(value))) : value
}

export function withMilliseconds(configs: Iterable<readonly [string, string]>) {
  return new Map([...configs].map(([key, value]) => [key, inMilliseconds(key, value)]))
}
