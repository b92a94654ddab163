import { unescape as decoded } from 'node:querystring'
import { isObject, parsedJson } from '../../../base/json/json.ts'
import { NetworkError } from '../../../env/env.ts'
import { nodeHttp } from '../../../env/node/http/http.ts'
import { RegistryError } from '../../../services/schemas/registry-error.ts'
import {
  askRegistry,
  baseOf,
  basicLogin,
  MEDIA_TYPE,
} from '../../../services/schemas/registry-request.ts'
import { UsageError } from '../../usage-error.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { RegistryCall, RegistryConnection } from './registry-call.ts'

const MAX_BYTES = 256 * 1024 * 1024
const REASONS: ReadonlyMap<string, string> = new Map([
  ['ECONNREFUSED', 'connection refused (ottla serve --with registry starts one)'],
  ['ENOTFOUND', 'unknown host'],
])

/**
 * Connects to a registry over HTTP. `addresses` are separated by commas, and tried in turn.
 * `userInfo` is the `USER:PASSWORD` for addresses that have none. Rejects with `UsageError`.
 */
export async function overHttp(
  addresses: string,
  userInfo: string | undefined,
): Promise<RegistryConnection> {
  // Commas between addresses become NUL. A comma before an @ may be part of a password.
  const marked = addresses.replace(/[^/@]+@?/g, (part) =>
    part.replace(part.endsWith('@') ? /,(?=\s*https?:)/g : /,/g, '\0'),
  )
  const bases = marked.split('\0').map(urlOf)
  const http = await nodeHttp.client({})
  const send = async (base: URL, call: RegistryCall) => {
    const login =
      base.username === '' ? userInfo : `${decoded(base.username)}:${decoded(base.password)}`
    const headers = { accept: `${MEDIA_TYPE}, application/json`, ...basicLogin(login) }
    const server = { http, base: baseOf(base), headers, maxBytes: MAX_BYTES }
    const { status, body } = await askRegistry(server, call.method, pathOf(call), call.body)
    return answerOf(base.origin, status, body)
  }
  return {
    close: () => http.close(),
    async call(call) {
      const failures: string[] = []
      for (const base of bases) {
        try {
          return await send(base, call)
        } catch (error) {
          if (!(error instanceof NetworkError)) throw error
          failures.push(`${base.origin}: ${REASONS.get(error.code) ?? error.message}`)
        }
      }
      throw new ToolFailure(`cannot reach the registry at ${failures.join('; ')}`)
    },
  }
}

function urlOf(address: string): URL {
  const text = address.includes('://') ? address.trim() : `http://${address.trim()}`
  if (/^https?:/i.test(text) && URL.canParse(text)) return new URL(text)
  // The error does not repeat the address, since it may have a password.
  throw new UsageError('the address of the registry must be a URL such as http://localhost:8081')
}

function pathOf({ route, path = {}, query }: RegistryCall): string {
  const filled = route.replace(/:(\w+)/g, (_, name: string) => {
    const value = path[name] ?? ''
    // In a URL, '', '.' and '..' lead to another route, however they are encoded.
    if (/^\.{0,2}$/.test(value)) throw new UsageError(`"${value}" is not the name of a ${name}`)
    return encodeURIComponent(value)
  })
  const search = new URLSearchParams(query).toString()
  return search === '' ? filled : `${filled}?${search}`
}

function answerOf(origin: string, status: number, body: Buffer | undefined): unknown {
  if (status === 401) {
    throw new ToolFailure(
      `the registry at ${origin} needs a valid login: put USER:PASSWORD@ into its URL, or add -X basic.auth.user.info=USER:PASSWORD`,
    )
  }
  if (body === undefined)
    throw new ToolFailure(`the answer of ${origin} is incomplete or too large`)
  const json = parsedJson(body.toString())
  if (status >= 200 && status < 300 && json !== undefined) return json
  const { error_code: code, message } = isObject(json) ? json : {}
  if (typeof code === 'number' && typeof message === 'string')
    throw new RegistryError(code, message)
  throw new ToolFailure(`${origin} does not answer like a Schema Registry (status ${status})`)
}
