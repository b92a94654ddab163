import type { HttpResponse } from '../../../env/env.ts'
import { CODES, ERROR_INFO, type StatusError } from '../status.ts'

export function jsonResponse(status: number, value: unknown, isPretty = true): HttpResponse {
  const body = isPretty ? `${JSON.stringify(value, undefined, 2)}\n` : JSON.stringify(value)
  return { status, headers: { 'content-type': 'application/json; charset=UTF-8' }, body }
}

export function errorResponse({ code: status, message, details }: StatusError): HttpResponse {
  const code = CODES[status].httpStatus
  const infos = details.map(({ reason, domain, metadata }) => ({
    '@type': ERROR_INFO,
    reason,
    domain,
    metadata: Object.fromEntries(metadata),
  }))
  const error = { code, message, status, details: infos.length === 0 ? undefined : infos }
  const response = jsonResponse(code, { error })
  if (status !== 'UNAUTHENTICATED') return response
  const headers = { 'www-authenticate': 'Basic realm="pubsub"', ...response.headers }
  return { ...response, headers }
}
