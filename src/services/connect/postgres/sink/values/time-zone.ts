/** The zone in which the database keeps times that have none. The session itself stays in UTC. */

import { DAY_MS, isTimeZone, localTime } from '../../../data/local-time.ts'
import { logicalTypeOf, TIME, TIMESTAMP } from '../../../data/logical-types.ts'
import type { Schema } from '../../../data/schema.ts'
import { timestampText, timeText } from '../../../data/times.ts'
import type { BaseType } from '../table.ts'
import { fitOf } from './fit.ts'
import type { Fit } from './fit-number.ts'
import { readTimestamp } from './fit-time.ts'

export interface TimeZone {
  offsetMsAt(instantMs: number): number
  /** True if Connect's Time and Timestamp are UTC, as for Confluent, and not local times. */
  readonly shiftsConnectTypes: boolean
}

/** Matches a fixed offset as Java's `ZoneId` writes it. */
const OFFSET = /^(?:UTC?|GMT)?([-+])(1[0-8]|0?\d)(?::?([0-5]\d))?$/
const MAX_DATE_MS = 8.64e15
const NANOS_OF_MS = 1_000_000n

/** Returns the function that gives a zone's offset, or undefined if the name is unknown. */
export function offsetsOf(name: string): TimeZone['offsetMsAt'] | undefined {
  const [, sign, hours, minutes = 0] = OFFSET.exec(name === 'Z' ? '+0' : name) ?? []
  if (sign) return () => Number(`${sign}60000`) * (Number(hours) * 60 + Number(minutes))
  if (!isTimeZone(name)) return undefined
  const local = localTime(name)
  return (instantMs) => {
    const clamped = Math.max(-MAX_DATE_MS, Math.min(instantMs, MAX_DATE_MS))
    return local(clamped) - clamped
  }
}

/** Like `fitOf`, but converts between instants and local times if the column has the other kind. */
export function fitInZone(type: BaseType, schema: Schema | null, zone: TimeZone | undefined): Fit {
  const check = fitOf(type)
  if (zone === undefined) return check
  if (type.name === 'time' && schema?.name === TIME && zone.shiftsConnectTypes) {
    return (text) => {
      const ms = Number(readTimestamp(`1970-01-01T${text}`).nanos / NANOS_OF_MS)
      return check(timeText((ms + zone.offsetMsAt(ms) + DAY_MS) % DAY_MS, 3))
    }
  }
  const wantsInstant = type.name === 'timestamptz'
  if (!wantsInstant && type.name !== 'timestamp') return check
  if (schema?.name === TIMESTAMP && !zone.shiftsConnectTypes) return check
  const isInstant = hasInstants(schema)
  return (text) => {
    const checked = check(text)
    if (checked.endsWith('infinity')) return checked
    const { nanos, hasOffset } = readTimestamp(checked)
    if ((isInstant ?? hasOffset) === wantsInstant) return checked
    const ms = Math.floor(Number(nanos / 1_000n) / 1_000)
    const shiftMs = wantsInstant ? -offsetOfLocal(ms, zone) : zone.offsetMsAt(ms)
    return check(timestampText(nanos + BigInt(shiftMs) * NANOS_OF_MS, 9))
  }
}

/**
 * Returns whether a schema's values are instants, or undefined if each text says so itself.
 * Debezium's ISO texts end with Z though they have no zone.
 */
function hasInstants(schema: Schema | null): boolean | undefined {
  const logical = schema && logicalTypeOf(schema)
  if (logical?.kind === 'timestamp') return logical.isUtc
  return logical?.kind.startsWith('iso-') ? false : undefined
}

/** As in Java, a time that clocks skip or repeat has the offset from before the change. */
function offsetOfLocal(localMs: number, { offsetMsAt }: TimeZone): number {
  const before = offsetMsAt(localMs - DAY_MS)
  const after = offsetMsAt(localMs - before)
  return offsetMsAt(localMs - after) === after ? after : before
}
