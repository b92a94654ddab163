import { shownValue } from '../../base/secrets.ts'
import { ConfigError } from '../../config/config-error.ts'
import { sourceOf } from '../../config/variable-reader.ts'
import type { Container } from './container.ts'
import { refusal } from './values.ts'

/** What the user is told about a Compose file. Notes of one kind share a line. */
export class Notes {
  readonly #lists = new Map<string, Set<string>>()
  readonly #warnings = new Set<string>()

  get lines(): string[] {
    const lists = [...this.#lists].map(([heading, names]) => `${heading}: ${[...names].join(', ')}`)
    return [...lists, ...this.#warnings]
  }

  list(heading: string, ...names: readonly string[]): void {
    for (const name of names) this.#lists.getOrInsertComputed(heading, () => new Set()).add(name)
  }

  leaveOut(kind: 'services' | 'settings' | 'ports', ...names: readonly string[]) {
    this.list(`${kind} left out`, ...names)
  }

  warn(place: string, text: string): void {
    this.#warnings.add(`warning: ${place}: ${text}`)
  }
}

/** Returns the variable that is the source of a setting, if one is. */
export function variableOf(source: string): string | undefined {
  const prefix = sourceOf('')
  return source.startsWith(prefix) ? source.slice(prefix.length) : undefined
}

/** Returns the line for the source of a setting, or else that of the service. */
export function placeOf(container: Container, source: string): string {
  if (/ line \d+$|^--(set|with)$/.test(source)) return source
  return container.variables.get(variableOf(source) ?? '')?.place ?? container.place
}

/** Gives a `ConfigError` the line and the name of its service, and hides a secret value. */
export function located(container: Container, error: unknown): unknown {
  if (!(error instanceof ConfigError)) return error
  const { key, value, reason, source } = error
  const scope = source.startsWith('listener ') ? `, ${source}` : ''
  const setting = value === '' ? key : `${key}=${shownValue(key, value)}`
  return refusal(placeOf(container, source), `${container.name}${scope}: ${setting} ${reason}`)
}
