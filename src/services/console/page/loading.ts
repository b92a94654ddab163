import { useEffect, useState } from 'preact/hooks'
import { GAPS_HEADER, HIDDEN_HEADER, type ProblemData } from '../data.ts'

export interface Loaded<Data> {
  /** The last data, also when a later request has failed. */
  readonly data?: Data
  /** What the data may lack. */
  readonly gaps?: readonly string[]
  /** Says which rows the data lacks because the visitor may not see them. */
  readonly hidden?: string | undefined
  readonly problem?: string
}

/** An error whose message is shown to the visitor. */
export class Problem extends Error {}

const REFRESH_MS = 3_000
/** A view that takes the cluster long twice in a row is loaded less often. */
const REST_FACTOR = 30
const MAX_REST_MS = 15_000
const NO_LOGIN = 'You are not logged in any more. Reload the page to log in.'
const changes = new EventTarget()
let hasEnded = false

/**
 * Loads a view now, again every few seconds while somebody is looking, and after each change. The
 * caller names the type that the path has in data.ts.
 */
export function useView<Data>(path: string | undefined, refreshMs = REFRESH_MS): Loaded<Data> {
  const [loaded, setLoaded] = useState<Loaded<Data> & { readonly path?: string }>({})
  useEffect(() => {
    if (path === undefined) return
    let left = new AbortController()
    let timer = 0
    let previousMs = 0
    const stop = () => {
      left.abort()
      clearTimeout(timer)
    }
    const load = async () => {
      stop()
      left = new AbortController()
      const [{ signal }, startMs] = [left, performance.now()]
      const answer = await get<Data>(path, signal)
      if (signal.aborted) return
      setLoaded(({ data, hidden, path: before }) =>
        data === undefined || before !== path
          ? { path, ...answer }
          : { path, data, hidden, ...answer },
      )
      const tookMs = answer.data === undefined ? 0 : performance.now() - startMs
      const restMs = Math.min(tookMs, previousMs) * REST_FACTOR
      previousMs = tookMs
      timer = setTimeout(loadIfSeen, Math.max(refreshMs, Math.min(restMs, MAX_REST_MS)))
    }
    const loadIfSeen = () => void (document.hidden || load())
    void load()
    changes.addEventListener('change', load)
    document.addEventListener('visibilitychange', loadIfSeen)
    return () => {
      stop()
      changes.removeEventListener('change', load)
      document.removeEventListener('visibilitychange', loadIfSeen)
    }
  }, [path, refreshMs])
  return loaded.path === path ? loaded : {}
}

export function get<Data>(path: string, signal: AbortSignal): Promise<Loaded<Data>> {
  return answerTo<Data>(path, { signal }).catch(({ message }: Error) => ({ problem: message }))
}

/** Makes a change, and has all views loaded again. Rejects with `Problem`. */
export function change<Result>(path: string, body: object, method = 'POST'): Promise<Result> {
  return send<Result>(path, body, method).finally(() => changes.dispatchEvent(new Event('change')))
}

/** Sends a change without reloading the views. Rejects with `Problem`. */
export function send<Result>(path: string, body: object, method = 'POST'): Promise<Result> {
  const headers = { 'content-type': 'application/json' }
  return request(path, { method, headers, body: JSON.stringify(body) })
}

/** Returns the URL of an API path, without any login in the page's address, which fetch refuses. */
export function apiUrl(path: string): URL {
  return new URL(`api/${path}`, location.origin + location.pathname)
}

/** Calls the console's API, and resolves to its JSON. Rejects with `Problem`. */
export async function request<Data>(path: string, options: RequestInit = {}): Promise<Data> {
  return (await answerTo<Data>(path, options)).data
}

/** After a logout, any request would make the browser ask for a password. */
export function endRequests(): void {
  hasEnded = true
}

async function answerTo<Data>(path: string, options: RequestInit) {
  if (hasEnded) throw new Problem(NO_LOGIN)
  let answer: [Response, unknown]
  try {
    const response = await fetch(apiUrl(path), options)
    answer = [response, await response.json()]
  } catch {
    const doubt = options.method === undefined ? '' : ' The change may have been made.'
    throw new Problem(`The console does not answer. Is it still running?${doubt}`)
  }
  const [{ ok, status, headers }, json] = answer
  const [gaps, hidden] = [headers.get(GAPS_HEADER), headers.get(HIDDEN_HEADER) ?? undefined]
  // The types of the server's answers are those of data.ts, which it shares.
  if (ok) return { data: json as Data, gaps: gaps ? [decodeURIComponent(gaps)] : [], hidden }
  throw new Problem(status === 401 ? NO_LOGIN : (json as ProblemData).problem)
}
