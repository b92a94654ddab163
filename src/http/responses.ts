import type { HttpResponse } from '../env/env.ts'

export function response(
  status: number,
  contentType: string,
  body: HttpResponse['body'],
): HttpResponse {
  return { status, headers: { 'content-type': contentType }, body }
}

export function textResponse(status: number, text: string): HttpResponse {
  return response(status, 'text/plain', text)
}

export function jsonResponse(status: number, value: unknown): HttpResponse {
  return response(status, 'application/json', JSON.stringify(value))
}

/** Adds headers. Those that the response has already are kept. */
export function withHeaders(response: HttpResponse, more: HttpResponse['headers']): HttpResponse {
  // A second spread takes several times as long as `Object.assign` (bench/http-publish.ts).
  return { ...response, headers: Object.assign({}, more, response.headers) }
}
