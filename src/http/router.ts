import { HttpError } from './http-error.ts'

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'

/**
 * In the path, `:name` stands for one segment that is not empty. `*name` at its end stands for all
 * the rest, which is not decoded; such routes come after all others.
 */
export type Route<Handler> = readonly [method: Method, path: string, handler: Handler]

/** The decoded segments that a route's `:name`s stand for. */
export type PathParameters = Readonly<Record<string, string>>

export interface Match<Handler> {
  readonly handler: Handler
  readonly parameters: PathParameters
}

interface Entry<Handler> {
  readonly method: Method
  readonly segments: readonly string[]
  readonly handler: Handler
}

/** Finds the first route for a request. HEAD takes those of GET; a slash at the end is ignored. */
export class Router<Handler> {
  /** The routes with a fixed number of segments, by that number. */
  readonly #entries: ReadonlyMap<number, readonly Entry<Handler>[]>
  readonly #withRest: readonly Entry<Handler>[]

  constructor(routes: readonly Route<Handler>[]) {
    const entries = routes.map(([method, path, handler]) => ({
      method,
      segments: segmentsOf(path),
      handler,
    }))
    const hasRest = ({ segments }: Entry<Handler>) => segments.at(-1)?.startsWith('*')
    this.#withRest = entries.filter(hasRest)
    this.#entries = Map.groupBy(
      entries.filter((entry) => !hasRest(entry)),
      ({ segments }) => segments.length,
    )
  }

  /** Throws `HttpError` with 404, with 405, or with 400 if a parameter cannot be decoded. */
  match(method: string, path: string): Match<Handler> {
    const segments = segmentsOf(path)
    const entries = this.#entries.get(segments.length) ?? []
    const wanted = method === 'HEAD' ? 'GET' : method
    const isHere = (each: Entry<Handler>) => fits(each.segments, segments)
    const serves = (each: Entry<Handler>) => each.method === wanted && isHere(each)
    const entry = entries.find(serves) ?? this.#withRest.find(serves)
    if (entry === undefined) {
      const here = [...entries, ...this.#withRest].filter(isHere)
      if (here.length === 0) throw new HttpError(404, `there is nothing at ${path}`)
      const allow = [...new Set(here.map((each) => each.method))].join(', ')
      throw new HttpError(405, `${method} is not allowed here`, { allow })
    }
    const parameters: Record<string, string> = {}
    for (const [index, pattern] of entry.segments.entries()) {
      if (pattern.startsWith(':')) parameters[pattern.slice(1)] = decoded(segments[index] ?? '')
      if (pattern.startsWith('*')) {
        parameters[pattern.slice(1)] = path.split('/').slice(index).join('/')
      }
    }
    return { handler: entry.handler, parameters }
  }
}

function segmentsOf(path: string): readonly string[] {
  return (path.endsWith('/') ? path.slice(0, -1) : path).split('/')
}

function fits(patterns: readonly string[], segments: readonly string[]): boolean {
  return patterns.every((pattern, index) => {
    if (pattern.startsWith('*')) return index < segments.length
    return pattern.startsWith(':') ? segments[index] !== '' : segments[index] === pattern
  })
}

function decoded(segment: string): string {
  if (!segment.includes('%')) return segment
  try {
    return decodeURIComponent(segment)
  } catch {
    throw new HttpError(400, `"${segment}" is not a valid part of a path`)
  }
}
