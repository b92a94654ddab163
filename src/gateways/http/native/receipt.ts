import { endsStep, type Steps } from '../../../base/steps.ts'
import type { Published } from '../../../client/publisher.ts'
import type { HttpResponse } from '../../../env/env.ts'
import type { HttpError } from '../../../http/http-error.ts'
import { errorBody } from '../errors.ts'
import { refusalOf } from '../publish.ts'
import type { BodyRecords } from './json-body.ts'

const HEADERS = { 'content-type': 'application/json' }

/**
 * Builds the response, with each record's place or error. If any record has failed, the status is
 * the highest among them, so that 504, whose outcome is unknown, is never hidden.
 */
export function* receipt(
  topic: string,
  outcomes: readonly Published[],
  placeOf: BodyRecords['placeOf'],
): Steps<HttpResponse> {
  const failures = new Map<Error, { refusal: HttpError; index: number; json: string }>()
  let stored = 0
  let list = ''
  for (let index = 0; index < outcomes.length; index++) {
    const outcome = outcomes[index]!
    if (index > 0) list += ','
    if (outcome instanceof Error) {
      list += failures.getOrInsertComputed(outcome, () => {
        const refusal = refusalOf(outcome)
        return { refusal, index, json: JSON.stringify(errorBody(refusal)) }
      }).json
    } else {
      stored++
      list += `{"partition":${outcome.partition},"offset":${outcome.offset}}`
    }
    if (endsStep(index)) yield
  }
  const members = `"topic":${JSON.stringify(topic)},"stored":${stored},"records":[${list}]`
  if (failures.size === 0) return { status: 200, headers: HEADERS, body: `{${members}}` }
  const { refusal, index } = [...failures.values()].reduce((worst, each) =>
    each.refusal.status > worst.refusal.status ? each : worst,
  )
  const error = errorBody(refusal)
  const { message } = error
  const count = `${outcomes.length - stored} of ${outcomes.length} records failed`
  const summary = outcomes.length === 1 ? message : `${count}; ${placeOf(index)}: ${message}`
  return {
    status: refusal.status,
    headers: { ...refusal.headers, ...HEADERS },
    body: `${JSON.stringify({ ...error, message: summary }).slice(0, -1)},${members}}`,
  }
}
