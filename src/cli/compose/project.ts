// Finds the services of Compose files, through `include` and `extends`.
import { dirname, isAbsolute, join } from 'node:path'
import { getOrMake } from '../../base/get-or-make.ts'
import type { Variables } from '../../config/variable-reader.ts'
import { interpolate, parseEnvFile } from './interpolation.ts'
import {
  elementsOf,
  parseValues,
  type ReadFile,
  readText,
  refusal,
  type Source,
  type Value,
} from './values.ts'

const MAX_FILES = 100
const MAX_SERVICES = 500
const MAX_EXTENDS = 20

/** The definitions of a service. A later one overrides an earlier one. */
export type Definitions = readonly Value[]

export interface Project {
  readonly services: ReadonlyMap<string, Definitions>
  /** The entries of the top-level `configs` and `secrets`, by keys such as `secrets.NAME`. */
  readonly files: ReadonlyMap<string, Value>
  /** The variables of the environment and of `.env`. */
  readonly variables: ReadonlyMap<string, string>
}

/** Returns the interpolated text of a value, or undefined if it is none. Throws `UsageError`. */
export function textOf(value: Value | undefined, unset?: (name: string) => void) {
  if (value?.text === undefined) return undefined
  return interpolate(value.text, (name) => value.source.variables.get(name), value.place, unset)
}

/** Returns the path that a text in `value` names, as seen from the working directory. */
export function pathIn({ source }: Value, path: string): string {
  if (path.startsWith('~/')) return join(source.variables.get('HOME') ?? '~', path.slice(2))
  return isAbsolute(path) ? path : join(source.folder, path)
}

/** Returns what the definitions give for a key, after the last `!reset` or `!override`. */
export function valuesOf(definitions: Definitions, key: string): Value[] {
  const all = definitions.flatMap(({ map }) => map?.get(key) ?? [])
  const last = all.findLastIndex(({ tag }) => tag === '!reset' || tag === '!override')
  return all.slice(Math.max(0, last)).filter(({ tag }) => tag !== '!reset')
}

/** Reports whether a path is a file. An unreadable one counts, so that its reader says why. */
export function isFile(readFile: ReadFile, path: string): boolean {
  try {
    readFile(path)
    return true
  } catch (error) {
    return Object(error).code === 'EACCES'
  }
}

/** Reads Compose files, of which a later one overrides an earlier one. Throws `UsageError`. */
export function readProject(
  paths: readonly string[],
  environment: Variables,
  readFile: ReadFile,
): Project {
  const inherited = Object.entries(environment).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  )
  const reader = new ProjectReader(readFile)
  const variables = reader.add(paths, '--compose', new Map(inherited), {})
  return { services: reader.services, files: reader.files, variables }
}

class ProjectReader {
  readonly services = new Map<string, Definitions>()
  readonly files = new Map<string, Value>()
  readonly #readFile: ReadFile
  readonly #extended = new Map<string, Value>()
  #fileCount = 0

  constructor(readFile: ReadFile) {
    this.#readFile = readFile
  }

  /** Adds the services of the files that `place` names. Returns their variables. */
  add(
    paths: readonly string[],
    place: string,
    inherited: Source['variables'],
    given: { readonly folder?: string | undefined; readonly envFiles?: readonly string[] },
  ): Source['variables'] {
    const folder = given.folder ?? dirname(paths[0] ?? '')
    const variables = new Map<string, string>()
    const lookup = (name: string) => inherited.get(name) ?? variables.get(name)
    // A folder `.env` is usually a virtual environment of Python.
    const usual = [join(folder, '.env')].filter((path) => isFile(this.#readFile, path))
    for (const path of given.envFiles?.length ? given.envFiles : usual) {
      const text = readText(this.#readFile, path, place)
      for (const [name, { value }] of parseEnvFile(text, path, lookup)) variables.set(name, value)
    }
    for (const [name, value] of inherited) variables.set(name, value)
    for (const path of paths) this.#addFile(this.#parse({ path, folder, variables }, place))
    return variables
  }

  #parse(source: Source, place: string): Value {
    if (++this.#fileCount > MAX_FILES) {
      throw refusal(place, `more than ${MAX_FILES} files are read; do some include each other?`)
    }
    const root = parseValues(readText(this.#readFile, source.path, place), source)
    if (root.map === undefined) throw refusal(root.place, 'expected a map with the key services')
    return root
  }

  #addFile(root: Value): void {
    for (const entry of elementsOf(root.map?.get('include'))) {
      const pathsOf = (value: Value | undefined) =>
        elementsOf(value).map((each) => pathIn(each, textOf(each) ?? ''))
      this.add(pathsOf(entry.map?.get('path') ?? entry), entry.place, root.source.variables, {
        folder: pathsOf(entry.map?.get('project_directory'))[0],
        envFiles: pathsOf(entry.map?.get('env_file')),
      })
    }
    for (const kind of ['configs', 'secrets']) {
      for (const [name, file] of root.map?.get(kind)?.map ?? []) {
        this.files.set(`${kind}.${name}`, file)
      }
    }
    for (const [name, service] of servicesIn(root)) {
      const earlier = this.services.get(name) ?? []
      this.services.set(name, [...earlier, ...this.#withBases(service, root, 0)])
      if (this.services.size > MAX_SERVICES) {
        throw refusal(service.place, `there are more than ${MAX_SERVICES} services`)
      }
    }
  }

  /** Returns a service after those that it extends. */
  #withBases(service: Value, root: Value, depth: number): Definitions {
    const base = service.map?.get('extends')
    if (base === undefined) return [service]
    if (depth === MAX_EXTENDS) {
      throw refusal(base.place, `extends leads in a circle, or over ${MAX_EXTENDS} services`)
    }
    const name = textOf(base.map?.get('service') ?? base) ?? ''
    const file = textOf(base.map?.get('file'))
    const path = file === undefined ? undefined : pathIn(base, file)
    const { variables } = root.source
    const other =
      path === undefined
        ? root
        : getOrMake(this.#extended, path, () =>
            this.#parse({ path, folder: dirname(path), variables }, base.place),
          )
    const found = servicesIn(other).get(name)
    if (found === undefined)
      throw refusal(base.place, `${other.source.path} has no service ${name}`)
    return [...this.#withBases(found, other, depth + 1), service]
  }
}

/** Returns the services of a file. Version 1 of the format has them at the top. */
function servicesIn({ map }: Value): ReadonlyMap<string, Value> {
  const services = map?.get('services')
  if (services?.list !== undefined || services?.text !== undefined) {
    throw refusal(services.place, 'services must be a map')
  }
  if (services !== undefined) return services.map ?? new Map()
  const isService = ([name, value]: [string, Value]) =>
    !name.startsWith('x-') && ['image', 'build', 'extends'].some((key) => value.map?.has(key))
  return new Map([...(map ?? [])].filter(isService))
}
