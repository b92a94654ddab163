import { HttpError } from '../../../http/http-error.ts'
import { InputError } from '../../../services/input/input-error.ts'
import { type RecordInPartition, recordOfJson } from '../../../services/input/record-json.ts'

const AS_VALUE = 'the payload of a record belongs in "value"'

/**
 * Reads valid JSON with the fields `key`, `value`, `headers` and so on, as `ottla produce -J` does.
 * It takes text, in which numbers have all their digits. Throws `HttpError`.
 */
export function recordFromJson(json: string): RecordInPartition {
  try {
    return recordOfJson(json, AS_VALUE)
  } catch (error) {
    throw error instanceof InputError ? new HttpError(422, `the record ${error.message}`) : error
  }
}
