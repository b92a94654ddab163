// Lists the commands that a container would run. It follows `sh -c`, mounted scripts, variables,
// functions and `for` loops. It takes every branch of a condition, and runs nothing.
import { posix } from 'node:path'
import { END, expand, rawWords, UNKNOWN } from './shell-words.ts'

const MAX_COMMANDS = 10_000
const MAX_DEPTH = 10
const KEYWORDS = new Set(['if', 'then', 'elif', 'else', 'while', 'until', 'do', '!', '{'])
/** Words that are followed by assignments, or by another command. */
const PREFIXES = new Set(['exec', 'env', 'nohup', 'time', 'sudo', 'export', 'local'])
const SHELL = /^(ba|da|a|z)?sh$/
const ASSIGNMENT = /^([A-Za-z_][\w-]*)=/

export interface Command {
  /** The name of the program, without its folder. */
  readonly program: string
  /** The program as it is written, and its arguments. */
  readonly words: readonly string[]
  readonly place: string
}

/** The words of a command, with their quotes. */
type Statement = readonly string[]

export class ShellReader {
  readonly commands: Command[] = []
  /** The variables that the commands set for programs. */
  readonly assigned = new Map<string, string>()
  /** The files that `echo`, `printf` and `cat` write, by their paths. */
  readonly written = new Map<string, string>()
  /** The paths that `cp` copies to, with those that it copies from. */
  readonly copied = new Map<string, string>()
  readonly #variables: Map<string, string>
  readonly #functions = new Map<string, readonly Statement[]>()
  readonly #scriptAt: (path: string) => string | undefined
  #arguments: readonly string[] = []
  #steps = 0
  #place = ''

  constructor(variables: Map<string, string>, scriptAt: (path: string) => string | undefined) {
    this.#variables = variables
    this.#scriptAt = scriptAt
  }

  /** Whether there were too many commands to read all of them. */
  get isCutShort(): boolean {
    return this.#steps > MAX_COMMANDS
  }

  /** Adds the commands that a program with its arguments stands for. */
  add(words: readonly string[], place: string): void {
    this.#place = place
    this.#call(words, 0)
  }

  #call(words: readonly string[], depth: number): void {
    const [first, ...rest] = words
    if (first === undefined) return
    if (depth > MAX_DEPTH) this.#steps = Number.POSITIVE_INFINITY
    if (this.isCutShort) return
    const program = posix.basename(first)
    const runsScript = SHELL.test(program) || first === 'source' || first === '.'
    const at = runsScript ? rest.findIndex((word) => !/^([-+]|pipefail$)/.test(word)) : -1
    const isInline = rest.slice(0, at + 1).some((word) => /^-[a-z]*c/.test(word))
    if (at !== -1 && !isInline) {
      this.#call(rest.slice(at), depth + 1)
      return
    }
    const script = isInline ? rest[at] : (this.written.get(first) ?? this.#scriptAt(first))
    const body = script === undefined ? this.#functions.get(first) : statementsOf(script)
    if (body === undefined) this.commands.push({ program, words, place: this.#place })
    else {
      const outer = this.#arguments
      this.#arguments = isInline ? rest.slice(at + 1) : words
      this.#follow(body, depth + 1)
      this.#arguments = outer
    }
  }

  #follow(statements: readonly Statement[], depth: number): void {
    for (let index = 0; index < statements.length && ++this.#steps <= MAX_COMMANDS; index++) {
      const words = statements[index]!
      const [first = '', second = ''] = words
      const isFunction = first === 'function' || first.endsWith('()') || second === '()'
      if (!isFunction && first !== 'for') {
        this.#evaluate(words, depth)
        continue
      }
      const end = isFunction ? endOf(statements, index, '{', '}') : endOf(statements, index)
      const body = statements.slice(index + 1, end)
      index = end
      if (isFunction) {
        this.#functions.set((first === 'function' ? second : first).replace('()', ''), body)
        continue
      }
      for (const value of words[2] === 'in' ? this.#fields(words.slice(3)) : [UNKNOWN]) {
        this.#variables.set(second, value)
        if (depth < MAX_DEPTH) this.#follow(body, depth + 1)
      }
    }
  }

  #evaluate(statement: Statement, depth: number): void {
    let start = 0
    for (const word of statement) {
      const name = ASSIGNMENT.exec(word)?.[1]
      if (name !== undefined) {
        const value = word[name.length + 1] === '(' ? UNKNOWN : this.#expand(word)
        this.#variables.set(name, value.slice(value.indexOf('=') + 1))
        this.assigned.set(name, value.slice(value.indexOf('=') + 1))
      } else if (!KEYWORDS.has(word) && !PREFIXES.has(word)) break
      start++
    }
    const rest = statement.slice(start)
    const redirection = rest.findIndex((word) => /^[<>]/.test(word))
    const words = this.#fields(redirection === -1 ? rest : rest.slice(0, redirection))
    const after = (operator: string) => {
      const word = rest.includes(operator) ? rest[rest.indexOf(operator) + 1] : undefined
      return word === undefined ? undefined : this.#expand(word)
    }
    if (words[0] === 'read') for (const name of words.slice(1)) this.#variables.set(name, UNKNOWN)
    const [source, target] = words.slice(1).filter((word) => !word.startsWith('-'))
    if (words[0] === 'cp' && source && target) {
      this.copied.set(posix.resolve('/', target), source)
      this.copied.set(posix.resolve('/', target, posix.basename(source)), source)
    }
    const path = after('>') ?? after('>>')
    const inputs = words[0] === 'envsubst' ? [after('<') ?? ''] : []
    const text = words[0] === 'cat' ? after('<<') : printedBy(words)
    if (path === undefined || text === undefined) this.#call([...words, ...inputs], depth)
    else this.written.set(path, (after('>') ? '' : (this.written.get(path) ?? '')) + text)
  }

  /** Expands words. The value of a variable without quotes is split at white space. */
  #fields(words: readonly string[]): string[] {
    return words
      .flatMap((word) => {
        const text = this.#expand(word)
        return /["']/.test(word) ? text : text.split(/\s+/).filter((field) => field !== '')
      })
      .slice(0, MAX_COMMANDS)
  }

  #expand(word: string): string {
    const lookup = (name: string) =>
      /^\d$/.test(name) ? this.#arguments[Number(name)] : this.#variables.get(name)
    return expand(word, lookup)
  }
}

/** Splits a script into commands. A keyword that opens a block is a statement of its own. */
function statementsOf(script: string): Statement[] {
  const statements: string[][] = [[]]
  for (const word of rawWords(script)) {
    const last = statements.at(-1)!
    if (word === '{' || (last.length === 0 && KEYWORDS.has(word))) statements.push([word], [])
    else if (word === END) statements.push([])
    else if (word !== '') last.push(word)
  }
  return statements.filter((words) => words.length > 0)
}

/** Returns the index of the statement that closes the block which follows `start`. */
function endOf(statements: readonly Statement[], start: number, open = 'do', close = 'done') {
  let depth = 0
  for (let index = start; index < statements.length; index++) {
    const [first] = statements[index]!
    if (first === open) depth++
    else if (first === close && --depth === 0) return index
  }
  return statements.length
}

function printedBy([program, ...rest]: readonly string[]): string | undefined {
  if (program !== 'echo' && (program !== 'printf' || rest.length > 1)) return undefined
  const text = rest.filter((word, index) => index > 0 || !/^-[en]+$/.test(word)).join(' ')
  return `${text.replaceAll('\\n', '\n').replaceAll('\\t', '\t')}\n`
}
