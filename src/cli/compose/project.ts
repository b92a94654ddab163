// Finds the services of Compose files, through `include` and `extends`.
import { basename, dirname, isAbsolute, join, resolve } from 'node:path'
import { splitList } from '../../config/value.ts'
import type { Variables } from '../../config/variable-reader.ts'
import { interpolate, parseEnvFile, type Variable } from './interpolation.ts'
import { scalarText } from './scalars.ts'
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
const NAME = 'COMPOSE_PROJECT_NAME'

/** The definitions of a service, or of a part of one. A later one overrides an earlier one. */
export type Definitions = readonly Value[]

/** The options that choose a project, as `docker compose` has them. */
export interface ProjectChoice {
  readonly composeFiles: readonly string[]
  /** The files that take the place of `.env`. */
  readonly envFiles?: readonly string[]
  readonly profiles?: readonly string[]
}

export interface Project {
  readonly services: ReadonlyMap<string, Definitions>
  /** The entries of the top-level `configs` and `secrets`, by keys such as `secrets.NAME`. */
  readonly files: ReadonlyMap<string, Definitions>
  /** The profiles that are asked for. */
  readonly profiles: readonly string[]
}

/** Returns the interpolated text of a value, or undefined if it is none. Throws `UsageError`. */
export function textOf(value: Value | undefined, unset?: (name: string) => void) {
  if (value?.text === undefined) return undefined
  const text = value.isPlain ? scalarText(value.text) : value.text
  return interpolate(text, (name) => value.source.variables.get(name), value.place, unset)
}

/** Returns the path that a text in `value` names, as seen from the working directory. */
export function pathIn({ source }: Value, path: string): string {
  if (path.startsWith('~/')) return join(source.variables.get('HOME') ?? '~', path.slice(2))
  return isAbsolute(path) ? path : join(source.folder, path)
}

/** Returns what the definitions give for a key, after the last `!reset` or `!override`. */
export function valuesOf(definitions: Definitions, key: string): Value[] {
  return inEffect(definitions.flatMap(({ map }) => map?.get(key) ?? []))
}

function inEffect(all: Definitions): Value[] {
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
  { composeFiles, envFiles = [], profiles = [] }: ProjectChoice,
  environment: Variables,
  readFile: ReadFile,
): Project {
  const inherited = Object.entries(environment).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  )
  const folder = dirname(composeFiles[0] ?? '')
  const named = envFiles.length > 0 ? envFiles : splitList(environment['COMPOSE_ENV_FILES'] ?? '')
  const isDisabled = /^(1|t|true)$/i.test(environment['COMPOSE_DISABLE_ENV_FILE'] ?? '')
  const reader = new ProjectReader(readFile)
  const variables = reader.variablesOf(
    named.length > 0 || isDisabled ? named : reader.usualEnvFiles(folder),
    envFiles.length > 0 ? '--env-file' : named.length > 0 ? 'COMPOSE_ENV_FILES' : '--compose',
    new Map(inherited),
  )
  const roots = composeFiles.flatMap((path) =>
    reader.parse({ path, folder, variables }, '--compose'),
  )
  if (!variables.get(NAME)) variables.set(NAME, projectName(roots, folder))
  for (const root of roots) reader.add(root)
  const wanted = profiles.length > 0 ? profiles : splitList(variables.get('COMPOSE_PROFILES') ?? '')
  return { services: reader.services, files: reader.files, profiles: wanted }
}

/** Returns the last `name` of the files, or else the name of their folder. */
function projectName(roots: Definitions, folder: string): string {
  const written = textOf(valuesOf(roots, 'name').findLast(({ text }) => text)) ?? ''
  const usable = (name: string) =>
    name
      .toLowerCase()
      .replace(/[^\w-]/g, '')
      .replace(/^[_-]+/, '')
  return usable(written) || usable(basename(resolve(folder)))
}

class ProjectReader {
  readonly services = new Map<string, Definitions>()
  readonly files = new Map<string, Definitions>()
  readonly #readFile: ReadFile
  /** The files that `extends` names. Included projects read them with their own variables. */
  readonly #extended = new Map<Source['variables'], Map<string, Definitions>>()
  #fileCount = 0

  constructor(readFile: ReadFile) {
    this.#readFile = readFile
  }

  usualEnvFiles(folder: string): string[] {
    // A folder `.env` is usually a virtual environment of Python.
    return [join(folder, '.env')].filter((path) => isFile(this.#readFile, path))
  }

  /** Returns the variables of the files that `place` names. The inherited ones override them. */
  variablesOf(paths: readonly string[], place: string, inherited: Source['variables']) {
    const read = new Map<string, Variable>()
    const lookup = (name: string) => inherited.get(name) ?? read.get(name)?.value
    for (const path of paths)
      parseEnvFile(readText(this.#readFile, path, place), path, lookup, read)
    return new Map([...[...read].map(([name, { value }]) => [name, value] as const), ...inherited])
  }

  /** Returns the documents of a file, each of which counts like a file of its own. */
  parse(source: Source, place: string): Definitions {
    const documents = parseValues(readText(this.#readFile, source.path, place), source)
    const roots = documents.filter((document) => elementsOf(document).length > 0)
    this.#fileCount += roots.length
    if (this.#fileCount > MAX_FILES) {
      throw refusal(place, `more than ${MAX_FILES} files are read; do some include each other?`)
    }
    const other = roots.find(({ map }) => map === undefined)
    if (roots.length > 0 && other === undefined) return roots
    throw refusal(other?.place ?? `${source.path} line 1`, 'expected a map with the key services')
  }

  add(root: Value): void {
    const isReplaced = (key: string) => /^!(reset|override)$/.test(root.map?.get(key)?.tag ?? '')
    if (isReplaced('services')) this.services.clear()
    for (const entry of valuesOf([root], 'include').flatMap(elementsOf)) this.#include(entry)
    for (const kind of ['configs', 'secrets']) {
      for (const [name, file] of root.map?.get(kind)?.map ?? []) {
        const earlier = isReplaced(kind) ? undefined : this.files.get(`${kind}.${name}`)
        this.files.set(`${kind}.${name}`, inEffect([...(earlier ?? []), file]))
      }
    }
    for (const [name, service] of servicesIn(root)) {
      const earlier = service.tag === '!override' ? [] : (this.services.get(name) ?? [])
      if (service.tag === '!reset') this.services.delete(name)
      else this.services.set(name, [...earlier, ...this.#withBases(service, [root], 0)])
      if (this.services.size > MAX_SERVICES) {
        throw refusal(service.place, `there are more than ${MAX_SERVICES} services`)
      }
    }
  }

  #include(entry: Value): void {
    const pathsOf = (value: Value | undefined) =>
      elementsOf(value).map((each) => pathIn(each, textOf(each) ?? ''))
    const paths = pathsOf(entry.map?.get('path') ?? entry)
    const folder = pathsOf(entry.map?.get('project_directory'))[0] ?? dirname(paths[0] ?? '')
    const named = pathsOf(entry.map?.get('env_file'))
    const envFiles = named.length > 0 ? named : this.usualEnvFiles(folder)
    const variables = this.variablesOf(envFiles, entry.place, entry.source.variables)
    for (const path of paths) {
      for (const root of this.parse({ path, folder, variables }, entry.place)) this.add(root)
    }
  }

  /** Returns a service of the documents `roots` after those that it extends. */
  #withBases(service: Value, roots: Definitions, depth: number): Definitions {
    const [base] = valuesOf([service], 'extends')
    if (base === undefined) return [service]
    if (depth === MAX_EXTENDS) {
      throw refusal(base.place, `extends leads in a circle, or over ${MAX_EXTENDS} services`)
    }
    const name = textOf(base.map?.get('service') ?? base) ?? ''
    const file = textOf(base.map?.get('file'))
    const path = file === undefined ? undefined : pathIn(base, file)
    const { variables } = service.source
    const known = this.#extended.getOrInsertComputed(
      variables,
      () => new Map<string, Definitions>(),
    )
    const others =
      path === undefined
        ? roots
        : known.getOrInsertComputed(path, () =>
            this.parse({ path, folder: dirname(path), variables }, base.place),
          )
    const found = others.flatMap((root) => servicesIn(root).get(name) ?? [])
    const last = found.pop()
    if (last !== undefined) return [...found, ...this.#withBases(last, others, depth + 1), service]
    const included = path === undefined ? this.services.get(name) : undefined
    if (included !== undefined && included.length <= MAX_FILES) return [...included, service]
    throw refusal(base.place, `${path ?? service.source.path} has no service ${name}`)
  }
}

/** Returns the services of a file. Version 1 of the format has them at the top. */
function servicesIn({ map }: Value): ReadonlyMap<string, Value> {
  const services = map?.get('services')
  if (services?.tag === '!reset') return new Map()
  if (services?.list !== undefined || services?.text !== undefined) {
    throw refusal(services.place, 'services must be a map')
  }
  if (services !== undefined) return services.map ?? new Map()
  const isService = ([name, value]: [string, Value]) =>
    !name.startsWith('x-') && ['image', 'build', 'extends'].some((key) => value.map?.has(key))
  return new Map([...(map ?? [])].filter(isService))
}
