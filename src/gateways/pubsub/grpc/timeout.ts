import { StatusError } from '../status.ts'

const MS_PER_UNIT: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
}
/** This is the longest delay that a timer can have. */
const MAX_MS = 2 ** 31 - 1

/** Reads the header `grpc-timeout`. Returns Infinity for none. Throws `StatusError`. */
export function timeoutMsOf(header: string | undefined): number {
  if (header === undefined) return Number.POSITIVE_INFINITY
  const [, count, unit = ''] = /^(\d{1,8})([HMSmun])$/.exec(header) ?? []
  const unitMs = MS_PER_UNIT[unit]
  if (unitMs === undefined) throw new StatusError('INTERNAL', `Invalid grpc-timeout: ${header}.`)
  const ms = Number(count) * unitMs
  return ms > MAX_MS ? Number.POSITIVE_INFINITY : ms
}

export function deadlineExceeded(): StatusError {
  return new StatusError('DEADLINE_EXCEEDED', 'Deadline exceeded.')
}
