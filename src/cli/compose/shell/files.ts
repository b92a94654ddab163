// The files of a container: those that its service gives it, and what scripts write in memory.
import { posix } from 'node:path'
import { MIB } from '../../../config/keys/row.ts'
import { type GivenFiles, LimitReached, withinLimit } from './script.ts'
import type { Mark } from './unknowns.ts'

const MAX_CHARACTERS = 16 * MIB
/** Scripts test for these to find Kafka's tools, or to see whether a port is open. */
const ALWAYS_THERE = /^\/dev\/(null|tcp\/.*)$|(?<!\/local)\/bin\/kafka-[a-z-]+(\.sh)?$/
/** An image has no files of its own in these folders, and no formatted storage. */
const NEVER_THERE = /^\/(tmp|var\/tmp)\/|\/meta\.properties$/

export class ScriptFiles {
  /** What scripts have written. A file that they have removed is undefined. */
  readonly written = new Map<string, string | undefined>()
  /** The files that something unknown may have changed, made or removed. */
  readonly doubted = new Map<string, Mark>()
  /** The files that the image may have, and of which only what was appended is known. */
  readonly partial = new Set<string>()
  readonly folders = new Set(['/', '/tmp'])
  readonly #given: GivenFiles
  #characters = 0

  constructor(given: GivenFiles) {
    this.#given = given
  }

  /** Returns the text of a file, and the name by which messages cite it. */
  read(path: string): { readonly text: string; readonly source: string } | undefined {
    if (!this.written.has(path)) {
      return (
        this.#given.file(path) ?? (ALWAYS_THERE.test(path) ? { text: '', source: path } : undefined)
      )
    }
    const text = this.written.get(path)
    return text === undefined ? undefined : { text, source: path }
  }

  write(path: string, text: string, isAppend: boolean): void {
    const old = isAppend ? this.read(path)?.text : ''
    if (old === undefined && this.mayBeInImage(path)) this.partial.add(path)
    if (!isAppend) for (const known of [this.partial, this.doubted]) known.delete(path)
    this.#characters += text.length
    if (this.#characters > MAX_CHARACTERS) throw new LimitReached('size')
    this.written.set(path, withinLimit((old ?? '') + text))
  }

  /** Returns the names in a folder, as far as they are known. */
  namesIn(folder: string): string[] {
    const own = [...this.written.keys(), ...this.doubted.keys(), ...this.folders]
      .filter((path) => path !== folder && posix.dirname(path) === folder)
      .map((path) => posix.basename(path))
    return [...new Set([...(this.#given.namesIn(folder) ?? []), ...own])].sort()
  }

  isFolder(path: string): boolean {
    return this.folders.has(path) || this.#given.namesIn(path) !== undefined
  }

  mayBeInImage(path: string): boolean {
    return !this.written.has(path) && !NEVER_THERE.test(path) && !this.#given.isMounted(path)
  }
}
