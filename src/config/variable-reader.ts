import { errorText } from '../base/error-text.ts'
import { ConfigError } from './config-error.ts'
import type { ReadText } from './file-text.ts'
import { unquote } from './settings.ts'
import { type UnusedVariables, weightOf } from './variable-names.ts'

export type Variables = Readonly<Record<string, string | undefined>>

/** Reads environment variables, and remembers which ones, so that the others can be reported. */
export class VariableReader {
  readonly all: Variables
  readonly readFile: ReadText
  readonly #used = new Set<string>()

  constructor(variables: Variables, readFile: ReadText) {
    this.all = variables
    this.readFile = readFile
  }

  markUsed(name: string): void {
    this.#used.add(name)
  }

  /**
   * Returns the content of the file that NAME_FILE names, else the value of NAME. Empty counts as
   * unset. Throws `ConfigError`.
   */
  take(name: string): string | undefined {
    const ofFile = `${name}_FILE`
    this.#used.add(name).add(ofFile)
    const path = unquote(this.all[ofFile] ?? '')
    if (path !== '') return this.contentOf(path, name, ofFile) || undefined
    return this.all[name] || undefined
  }

  /** Reads the file that the variable `name` gives for a key. Throws `ConfigError`. */
  contentOf(path: string, key: string, name: string): string {
    try {
      return this.readFile(path).trim()
    } catch (error) {
      throw new ConfigError(key, path, `cannot be read: ${errorText(error)}`, sourceOf(name))
    }
  }

  unused(): UnusedVariables {
    const names = Object.keys(this.all).filter((name) => this.all[name] && !this.#used.has(name))
    const ofWeight = (weight: keyof UnusedVariables) =>
      names.filter((name) => weightOf(name) === weight).sort()
    return { withoutEffect: ofWeight('withoutEffect'), moot: ofWeight('moot') }
  }
}

export function sourceOf(name: string): string {
  return `environment variable ${name}`
}
