import { isObject, type JsonObject } from '../../base/json/json.ts'
import type { HttpRequest } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import { clientName, type EndUser } from '../../http/listener-security.ts'
import { jsonOfBody, readText } from '../../http/request-body.ts'
import { ANONYMOUS, printPrincipal } from '../../security/principal.ts'
import { type Failure, JobError } from '../jobs/messages.ts'
import { refusalFor } from '../refusals.ts'
import type { ErrorData } from './data.ts'
import { duckDbProblem } from './engine/duckdb.ts'

const STATUSES = { invalid: 400, denied: 403, limit: 422, unavailable: 503 } as const

/** The refusal of SQL, with the place of the mistake. */
class FailedTask extends HttpError {
  readonly failure: Failure

  constructor(failure: Failure) {
    super(STATUSES[failure.kind], failure.message)
    this.failure = failure
  }
}

/** Returns the HTTP error that tells the user of a failure, or undefined for a bug. */
export function sqlRefusalFor(error: unknown): HttpError | undefined {
  return error instanceof JobError ? new FailedTask(error.failure) : refusalFor(error)
}

export function errorData(error: HttpError): ErrorData {
  const { line, column } = error instanceof FailedTask ? error.failure : {}
  return { error_code: error.status, message: error.message, line, column }
}

/** Reads a body that is SQL, or a JSON object with the field `sql`. Rejects with `HttpError`. */
export async function sqlIn(request: HttpRequest): Promise<JsonObject & { readonly sql: string }> {
  const text = await readText(request)
  const json = /^\s*\{/.test(text) ? jsonOfBody(text) : { sql: text }
  if (!isObject(json) || typeof json['sql'] !== 'string') {
    throw new HttpError(400, 'the body must be SQL, or a JSON object with the text sql')
  }
  if (json['sql'].trim() === '') throw new HttpError(400, 'there is no SQL')
  return { ...json, sql: json['sql'] }
}

/** The name that limits are counted for: the user, or the address of an anonymous client. */
export function callerName(user: EndUser, request: HttpRequest): string {
  const { principal } = user
  return principal.name === ANONYMOUS.name ? clientName(user, request) : printPrincipal(principal)
}

/** Returns why SQL cannot run, if so. It caches nothing, so DuckDB can be installed any time. */
export function whyNoSql(): string | undefined {
  const problem = duckDbProblem()
  return problem && `${problem}\nRun that where the server is installed, or use the image with SQL.`
}

/** Throws `HttpError` if DuckDB is not installed. */
export function requireDuckDb(): void {
  const problem = whyNoSql()
  if (problem !== undefined) throw new HttpError(501, problem)
}
