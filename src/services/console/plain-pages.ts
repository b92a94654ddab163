// The pages without a script, for a visitor who is not logged in.
import { createHash } from 'node:crypto'
import type { HttpRequest, HttpResponse } from '../../env/env.ts'
import { response, withHeaders } from '../../http/responses.ts'

const STYLE =
  ':root{color-scheme:light dark;background:Canvas;font:16px/1.5 system-ui,sans-serif}' +
  'main{max-width:32em;margin:15vh auto;padding:0 16px;overflow-wrap:anywhere}'
const STYLE_HASH = createHash('sha256').update(STYLE).digest('base64')
const POLICY = `default-src 'none'; style-src 'sha256-${STYLE_HASH}'; frame-ancestors 'none'`

/** Reports whether a browser shows the response as a page. The API always answers in JSON. */
export function wantsPage(request: HttpRequest): boolean {
  const isOfApi = request.path.startsWith('/api/')
  return !isOfApi && (request.header('accept')?.includes('text/html') ?? false)
}

export function refusalPage(status: number, problem: string): HttpResponse {
  if (status !== 401) {
    return pageOf(status, 'The console cannot show this', `The reason: ${problem}.`, 'Try again')
  }
  const text = `This console needs the login of a user of its Kafka cluster. Yours was missing or refused.`
  return pageOf(status, 'You are not logged in', text, 'Log in')
}

export function loggedOutPage(): HttpResponse {
  return pageOf(200, 'You are logged out', 'The browser has forgotten your password.', 'Log in')
}

function pageOf(status: number, title: string, text: string, link: string): HttpResponse {
  const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title} · ottla</title>
<style>${STYLE}</style>
<main>
<h1>${title}</h1>
<p>${text.replace(/[&<>]/g, (character) => `&#${character.codePointAt(0)};`)}</p>
<p><a href="./">${link}</a></p>
</main>
</html>
`
  const headers = { 'content-security-policy': POLICY }
  return withHeaders(response(status, 'text/html; charset=utf-8', html), headers)
}
