// The file system of a script. It is in memory, and gets a given file when that is first named.
import { posix } from 'node:path'
import { type IFileSystem, InMemoryFs } from 'just-bash/browser'
import { MIB } from '../../../config/keys/row.ts'
import type { GivenFiles } from './script.ts'
import { UNKNOWN } from './script.ts'

const MAX_BYTES = 16 * MIB
/** The interpreter looks for its own commands only while this folder does not exist. */
const HIDDEN = '/usr/bin'
/** Scripts test for these to find Kafka's tools, or to see whether a port is open. */
const ALWAYS_THERE = /^\/dev\/(null|tcp\/.*)$|(?<!\/local)\/bin\/kafka-[a-z-]+(\.sh)?$/
/** An image has no files of its own in these folders. */
const EMPTY = /^\/(tmp|var\/tmp|dev)(\/|$)/

export class ScriptFiles {
  /** The paths that scripts have written to. */
  readonly written = new Set<string>()
  /** The files that the image may have, and of which only what was appended is known. */
  readonly partial = new Set<string>()
  /** The last path that was asked for, and of which only the image knows whether it exists. */
  missed: string | undefined
  readonly #memory = new InMemoryFs({}, { maxTotalBytes: MAX_BYTES })
  readonly #given: GivenFiles
  readonly #loaded = new Set<string>()
  readonly #sources = new Map<string, string>()

  constructor(given: GivenFiles) {
    this.#given = given
    this.#memory.mkdirSync('/tmp')
  }

  /** Returns the text of a file, and the name by which messages cite it. */
  async read(path: string): Promise<{ text: string; source: string } | undefined> {
    if (!(await this.#load(path)) || !(await this.#memory.stat(path)).isFile) return undefined
    return { text: await this.#memory.readFile(path), source: this.#sources.get(path) ?? path }
  }

  /** Makes a folder that the image may have, so that a script can change to it. */
  async assumeFolder(path: string): Promise<void> {
    if (!this.#mayBeInImage(path)) return
    // The target of COPY may be the copy itself or its folder, and now it is known which.
    if (await this.read(path)) await this.#memory.rm(path)
    await this.#memory.mkdir(path, { recursive: true })
  }

  /** Makes a file of unknown contents, if the image may have it. */
  async assumeFile(path: string): Promise<void> {
    if ((await this.#load(path)) || !this.#mayBeInImage(path)) return
    this.missed = path
    await this.#memory.writeFile(path, `${UNKNOWN}\n`)
  }

  /** Reports whether a word is a pattern that has matched nothing, but might in the image. */
  isPatternInImage(word: string): boolean {
    return /^\/[\w./-]*\*[\w.*-]*$/.test(word) && this.#mayBeInImage(word)
  }

  /** Returns the view that the interpreter gets. */
  view(): IFileSystem {
    const memory = this.#memory
    const reading =
      <Rest extends unknown[], Result>(use: (path: string, ...rest: Rest) => Promise<Result>) =>
      async (path: string, ...rest: Rest) => {
        await this.#look(path)
        return use.call(memory, path, ...rest)
      }
    const writing =
      <Rest extends unknown[]>(
        use: (path: string, ...rest: Rest) => Promise<void>,
        appends = false,
      ) =>
      async (path: string, ...rest: Rest) => {
        const isUnknown = !(await this.#load(path)) && this.#mayBeInImage(path)
        if (isUnknown && appends) this.partial.add(path)
        if (/^\/dev\/(?!fd\/)/.test(path)) return
        await use.call(memory, path, ...rest)
        if (!path.startsWith('/dev/')) this.written.add(path)
      }
    const copying = (use: IFileSystem['cp']): IFileSystem['cp'] =>
      reading(async (source, target: string, options?: { recursive?: boolean }) => {
        await this.#loadTree(source)
        await this.#load(target)
        await use.call(memory, source, target, options)
        if (this.written.has(source)) this.written.add(target)
      })
    return {
      readFile: async (path, options) =>
        (await this.#look(path)) || !this.#mayBeInImage(path)
          ? memory.readFile(path, options)
          : `${UNKNOWN}\n`,
      readFileBuffer: reading(memory.readFileBuffer),
      writeFile: writing(memory.writeFile),
      appendFile: writing(memory.appendFile, true),
      exists: async (path) => path !== HIDDEN && (await this.#look(path)),
      stat: reading(memory.stat),
      lstat: reading(memory.lstat),
      realpath: reading(memory.realpath),
      readlink: reading(memory.readlink),
      readdir: reading(async (path) => {
        for (const name of this.#given.namesIn(path) ?? []) await this.#load(posix.join(path, name))
        return memory.readdir(path)
      }),
      mkdir: (path) => memory.mkdir(path, { recursive: true }),
      rm: reading(memory.rm),
      cp: copying(memory.cp),
      mv: copying(memory.mv),
      chmod: reading(memory.chmod),
      utimes: reading(memory.utimes),
      symlink: async (target, path) => {
        await this.#load(posix.resolve(posix.dirname(path), target))
        await memory.symlink(target, path)
      },
      link: reading(memory.link),
      createExclusive: (path, options) => memory.createExclusive(path, options),
      resolvePath: (base, path) => memory.resolvePath(base, path),
      getAllPaths: () => memory.getAllPaths(),
    }
  }

  #mayBeInImage(path: string): boolean {
    return !EMPTY.test(path) && !this.#given.isMounted(path)
  }

  async #look(path: string): Promise<boolean> {
    if (await this.#load(path)) return true
    // The interpreter searches the PATH for each of its own commands.
    if (this.#mayBeInImage(path) && !/\/s?bin\/[^/.]*$/.test(path)) this.missed = path
    return false
  }

  /** Resolves to whether the path exists. */
  async #load(written: string): Promise<boolean> {
    const path = posix.resolve('/', written)
    if (!this.#loaded.has(path) && !(await this.#memory.exists(path))) {
      const file = this.#given.file(path)
      if (file !== undefined) this.#sources.set(path, file.source)
      if (file !== undefined || ALWAYS_THERE.test(path)) {
        this.#memory.writeFileSync(path, file?.text ?? '', undefined, { mode: 0o755 })
      } else if (this.#given.namesIn(path)) this.#memory.mkdirSync(path, { recursive: true })
    }
    this.#loaded.add(path)
    return this.#memory.exists(path)
  }

  async #loadTree(path: string): Promise<void> {
    await this.#load(path)
    for (const name of this.#given.namesIn(path) ?? []) await this.#loadTree(posix.join(path, name))
  }
}
