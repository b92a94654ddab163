import { didYouMean } from '../base/nearest.ts'
import { warn } from '../env/node/warning.ts'

/** `what` names the object for the user. */
export function warnOfOtherFields(what: string, given: object, known: readonly string[]): void {
  for (const [field, value] of Object.entries(given)) {
    if (value === undefined || known.includes(field)) continue
    warn(`${what}: the field ${field} is unknown and has no effect${didYouMean(field, known)}`)
  }
}
