// The rule for all edits in the console. An edit carries its basis: what its form was filled with.
// The owner of the data compares that with the present, as close to the write as it can.
import { isDeepStrictEqual } from 'node:util'
import { HttpError } from '../http/http-error.ts'

/**
 * Throws `HttpError` if `what` is no longer as the form showed it. An edit without a basis, as a
 * script sends it, applies to whatever is there.
 */
export function requireBasis(basis: unknown, present: unknown, what: string): void {
  if (basis === undefined || isDeepStrictEqual(basis, present, { skipPrototype: true })) return
  const advice = 'nothing is saved, so copy what you have typed, and open the form again'
  throw new HttpError(409, `${what} has been changed since you opened this form; ${advice}`)
}
