import { HttpError } from '../../../http/http-error.ts'
import { InputError } from '../../../services/input/input-error.ts'
import { type RecordInPartition, recordOfJson } from '../../../services/input/record-json.ts'

const AS_VALUE = 'the payload of a record belongs in "value"'

/**
 * Reads valid JSON with the fields `key`, `value`, `headers` and so on, as `ottla produce -J` does.
 * It takes text, in which numbers have all their digits. Throws `HttpError`.
 */
export function recordFromJson(json: string, place = 'the record'): RecordInPartition {
  return at(place, () => recordOfJson(json, AS_VALUE))
}

/** Runs `read`, and turns its `InputError` into an `HttpError` that names the place. */
export function at<Value>(place: string, read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    throw error instanceof InputError ? new HttpError(422, `${place} ${error.message}`) : error
  }
}
