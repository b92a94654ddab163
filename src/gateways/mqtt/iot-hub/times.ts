import { dateAt } from '../../../env/node/date-at.ts'

/** Formats a time as IoT Hub does: `2030-01-31T12:00:00.000Z`. */
export function isoTime(ms: number): string {
  return dateAt(ms).toISOString()
}
