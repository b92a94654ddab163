// Follows the commands of one container. Shells and text tools are interpreted on files in memory,
// Kafka's tools have stand-ins, and any other program is taken to succeed with unknown output.
import { posix } from 'node:path'
import type { SimpleCommandNode, StatementNode, WordNode } from 'just-bash'
import { ScriptFiles } from './files.ts'
import { Guesses } from './guesses.ts'
import { type Context, Interpreter, type Process, type Result, result } from './interpreter.ts'
import { isPartlyImitated } from './partial-tools.ts'
import {
  BUILTIN,
  innerCommand,
  isKafkaTool,
  lacksOption,
  mayMakeTopics,
  runsForever,
  SUCCEEDS,
  shellArguments,
  TEXT_TOOLS,
  WRAPPER,
  withoutTrace,
  wrappedBy,
} from './programs.ts'
import { type Call, type Origin, Rewriter, type Watcher } from './rewrite.ts'
import {
  CHANGES,
  type GivenFiles,
  type ScriptRun,
  type ScriptWorld,
  SHELL,
  speaksOfChanges,
  UNKNOWN,
} from './script.ts'
import {
  expansion,
  group,
  isCommand,
  literalOf,
  type NodeOf,
  nodesIn,
  simple,
  statement,
} from './syntax.ts'
import { cutFields, envsubst, textOf, xargsCalls } from './text-tools.ts'

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const ASSIGNMENT = /^[A-Za-z_][\w.-]*=/
const STARTS_BROKER = /kafka-server-start|redpanda start|\/(docker\/run|kafka\/run\.sh)\b/

export class Shell {
  readonly #run: ScriptRun
  readonly #world: ScriptWorld
  readonly #variables: Readonly<Record<string, string>>
  readonly #files: ScriptFiles
  readonly #guesses: Guesses
  readonly #interpreter: Interpreter
  readonly #watcher: Watcher
  /** A command that ends with the status of the one before. */
  readonly #keep: SimpleCommandNode
  readonly #exported: string[] = []
  /** The places of the commands whose words are being expanded, or could not be. */
  readonly #expanding = new Map<object, string[]>()
  /** The place of the last command. */
  #place = ''
  /** The program with which the text of a script starts a broker, if it has one. */
  #starter: string | undefined

  constructor(
    run: ScriptRun,
    given: GivenFiles,
    variables: Readonly<Record<string, string>>,
    world: ScriptWorld,
  ) {
    this.#run = run
    this.#world = world
    this.#variables = { PATH, HOSTNAME: UNKNOWN, HOME: '/root', ...variables }
    this.#files = new ScriptFiles(given)
    this.#guesses = new Guesses(run)
    this.#interpreter = new Interpreter(this.#files, world, (script) => {
      const place = this.#place
      return new Rewriter(this.#watcher, { path: '', placeAt: () => place }).rewriteInner(script)
    })
    this.#watcher = this.#newWatcher()
    this.#keep = this.#watcher.hook(() => undefined)
  }

  /** Runs a command of the service. With `isCheck`, a failure is no cause for doubt. */
  async run(words: readonly string[], place: string, cwd: string, isCheck: boolean): Promise<void> {
    this.#place = place
    await this.#files.assumeFolder(cwd)
    const child = { variables: this.#variables, cwd, input: '' }
    const { exitCode } = await this.#program(words, place, child).catch((error: unknown) => {
      this.#interpreter.limit ??= error instanceof RangeError ? 'size' : 'what can be interpreted'
      return result(1)
    })
    const { limit } = this.#interpreter
    // Bash ends at an unset variable under `set -u`, but just-bash may go on.
    for (const failed of limit === undefined ? [...this.#expanding.values()].flat() : []) {
      this.#guesses.doubt(failed, 'a value cannot be expanded')
    }
    if (limit !== undefined) {
      this.#run.isSetup ||= this.#starter !== undefined
      this.#guesses.doubt(this.#place, `the script was stopped here, at the limit of ${limit}`)
    } else if (exitCode !== 0 && !isCheck) {
      this.#guesses.doubt(this.#place, `the script ends here, with the status ${exitCode}`)
    }
    this.#assumeBroker(place)
    for (const path of this.#files.written) {
      const { text = UNKNOWN } = (await this.#files.read(path)) ?? {}
      if (text.trim() !== UNKNOWN) this.#run.written.set(path, text)
    }
  }

  /** A wrong guess must not make a broker vanish, if its script would have started one. */
  #assumeBroker(place: string): void {
    const { commands, doubts } = this.#run
    const hasStarted = commands.some(({ words }) => STARTS_BROKER.test(words.join(' ')))
    if (this.#starter === undefined || hasStarted || doubts.size === 0) return
    const words = this.#starter.split(' ')
    commands.push({ program: posix.basename(words[0]!), words, place })
    this.#run.isSetup = true
  }

  #newWatcher(): Watcher {
    const [guesses, files, interpreter] = [this.#guesses, this.#files, this.#interpreter]
    const withFiles = () => {
      if (files.missed !== undefined) guesses.current = `the file ${files.missed}`
      files.missed = undefined
      return guesses
    }
    return {
      functions: new Map(),
      definitions: new Map(),
      maps: new Set(),
      exportFunctions: (names) => this.#exported.push(...names),
      doubt: (place, cause, applies = () => true) =>
        interpreter.command(([status = ''], { env }) => {
          if (applies(env)) guesses.doubt(place, cause)
          return result(Number(status))
        }),
      hook: (hook, arrays = []) =>
        interpreter.command(
          ([status = '', ...values], { env }) => {
            const all =
              arrays.length === 0
                ? env
                : new Map([...env, ...arrays.map((name, at) => [name, values[at] ?? ''] as const)])
            return result(hook(all, Number(status)) ?? Number(status))
          },
          ...arrays.map((name) => expansion(`${name}[*]`)),
        ),
      input: (word) =>
        interpreter.command(async ([status = '', path = ''], { cwd }) => {
          await files.assumeFile(posix.resolve(cwd, path))
          return result(Number(status))
        }, word),
      expanding: (slot, place) =>
        interpreter.command(([status = '']) => {
          this.#expanding.getOrInsertComputed(slot, () => []).push(place)
          return result(Number(status))
        }),
      resolver: (call, words, slot) => this.#resolver(call, words, slot),
      beginDecision: (names, variables, place) => {
        this.#place = place
        files.missed = undefined
        guesses.beginDecision(names, variables)
      },
      endDecision: (place) => withFiles().endDecision(place),
      enterLoop: (loop) => {
        const mustLeave = guesses.enterLoop(loop)
        return (goesOn) => withFiles() && mustLeave(goesOn)
      },
    }
  }

  #resolver(
    call: Omit<Call, 'words'>,
    words: WordNode[],
    slot: NodeOf<'Group'>,
  ): SimpleCommandNode {
    let called: readonly string[] = []
    const program = this.#interpreter.command(async (_, context) => {
      const done = await this.#program(called, call.place, processOf(context))
      if (call.isCaptured && isUnknown(done.stdout)) this.#guesses.current ??= 'unknown output'
      return done
    })
    const resolve = async ([status = '', ...given]: readonly string[], context: Context) => {
      this.#place = call.place
      this.#expanding.get(slot)?.pop()
      const pattern = given.find((word) => this.#files.isPatternInImage(word))
      if (pattern)
        this.#guesses.doubt(call.place, `${shown(pattern)} is not mounted from this machine`)
      slot.body = await this.#statementsFor({ words: given, ...call }, context, (inner) => {
        called = inner
        return program
      })
      return result(Number(status))
    }
    return this.#interpreter.command(resolve, ...words)
  }

  /** Returns what the shell runs for a call. `asProgram` returns the command for a program. */
  async #statementsFor(
    call: Call,
    context: Context,
    asProgram: (words: readonly string[]) => SimpleCommandNode,
    mayBeFunction = true,
  ): Promise<StatementNode[]> {
    const { words, place, node } = call
    const [name = ':', ...args] = words
    const { assignments } = node
    const inner = (rest: readonly string[]) =>
      this.#statementsFor({ ...call, words: rest }, context, asProgram, false)
    if (mayBeFunction && this.#watcher.functions.has(name)) {
      // The second statement fails as the function did, which just-bash does not always notice.
      return [statement({ ...simple(...words), assignments }), statement(this.#keep)]
    }
    if (name === 'exec') return [...(await inner(args)), statement(simple('exit'))]
    if (/^(command|builtin)$/.test(name) && !/^-[vV]$/.test(args[0] ?? '')) return inner(args)
    if (name === 'eval' || name === 'source' || name === '.') {
      const before = assignments.length > 0 ? [statement({ ...simple(), assignments })] : []
      const body = await (name === 'eval' ? this.#eval(args, place) : this.#source(call, context))
      return [...before, ...body, ...(body.length === 0 ? [statement(simple(':'))] : [])]
    }
    if (runsForever(words) && !call.isInBackground) return [statement(simple('exit', '0'))]
    if (!BUILTIN.test(name)) return [statement({ ...asProgram(words), assignments })]
    if (name === 'cd' || name === 'pushd') {
      await this.#files.assumeFolder(posix.resolve(context.cwd, args.at(-1) ?? ''))
    }
    if (name !== '[' && name !== 'test') this.#guesses.current = undefined
    else if (args.some(isUnknown)) this.#guesses.current ??= 'a value'
    this.#checkImitation(name, args, place)
    const given = name === 'set' ? withoutTrace(args) : args
    return [statement({ ...simple(name, ...given), assignments })]
  }

  #eval(args: readonly string[], place: string): Promise<StatementNode[]> {
    return this.#load(args.join(' '), { path: '', placeAt: () => place })
  }

  async #source({ words, place }: Call, context: Context): Promise<StatementNode[]> {
    const [, path = '', ...args] = words
    const file = await this.#find(path, processOf(context))
    if (file === undefined) {
      this.#guesses.doubt(place, `${shown(path)} is not mounted from this machine`)
      return []
    }
    const body = await this.#load(file.text, originOf(path, file.source))
    const outside = nodesIn(body, (it) => Reflect.get(it, 'type') !== 'FunctionDef')
    const returns = [...outside].some((it) => isCommand(it) && literalOf(it.name) === 'return')
    if (!returns && args.length === 0) return body
    // Only a function can return, and have arguments of its own.
    const name = '__sourced'
    const definition = { type: 'FunctionDef', name, body: group(...body) } as const
    return [statement({ ...definition, redirections: [] }), statement(simple(name, ...args))]
  }

  async #load(text: string, origin: Origin): Promise<StatementNode[]> {
    this.#run.isSetup ||= speaksOfChanges(text)
    const code = text.split('\n').filter((line) => !line.trimStart().startsWith('#'))
    this.#starter ??= STARTS_BROKER.exec(code.join('\n'))?.[0]
    const { script, badLine } = await this.#interpreter.parse(text)
    if (badLine !== undefined) {
      this.#guesses.doubt(origin.placeAt(badLine), 'the script has a syntax error here')
    }
    return new Rewriter(this.#watcher, origin).rewrite(script)
  }

  /** Finds a file as a shell finds a program, and then also in the working folder. */
  async #find(name: string, { variables, cwd }: Process) {
    const folders = name.includes('/') ? [] : (variables['PATH'] ?? '').split(':')
    for (const folder of [...folders, '.']) {
      const path = posix.resolve(cwd, folder, name)
      const file = await this.#files.read(path)
      if (file !== undefined) return { ...file, path }
    }
    return undefined
  }

  async #program(words: readonly string[], place: string, child: Process): Promise<Result> {
    const [first, ...args] = words
    if (first === undefined) return result(0)
    const program = posix.basename(first)
    this.#guesses.current = undefined
    if (ASSIGNMENT.test(first)) {
      const [name = ''] = first.split('=', 1)
      const variables = { ...child.variables, [name]: first.slice(name.length + 1) }
      return this.#program(args, place, { ...child, variables })
    }
    if (SHELL.test(program)) return this.#shell(words, place, child)
    if (WRAPPER.test(program) && words.join() !== 'env') {
      return this.#program(wrappedBy(program, args), place, child)
    }
    if (/^(command|which|type)$/.test(program)) {
      const name = args.at(-1) ?? ''
      const isKnown = isKafkaTool(name) || isTextTool(name) || this.#watcher.functions.has(name)
      if (!isKnown && !SUCCEEDS.test(name)) this.#guesses.current = `whether ${shown(name)} exists`
      return result(0, `${name}\n`)
    }
    if (program === 'xargs') return this.#xargs(args, place, child)
    if (isTextTool(program) || program === 'envsubst') return this.#textTool(words, place, child)
    const file = /\/|\.sh$/.test(first) ? await this.#find(first, child) : undefined
    if (file !== undefined && isScript(first, file.text)) {
      if (this.#files.partial.has(file.path)) this.#record(words, place, child)
      const [, ...options] = /^#!(.*)/.exec(file.text)?.[1]?.trim().split(/\s+/) ?? []
      const given = options.filter((word) => word.startsWith('-'))
      return this.#shell(['sh', ...given, first, ...args], place, child)
    }
    return this.#other(words, place, child)
  }

  async #xargs(args: readonly string[], place: string, child: Process): Promise<Result> {
    const calls = xargsCalls(args, textOf(child.input))
    if (calls === undefined) this.#guesses.doubt(place, 'this use of xargs cannot be interpreted')
    const all = result(0)
    for (const words of calls ?? []) {
      if (!this.#interpreter.mayStep()) break
      const { stdout, exitCode } = await this.#program(words, place, { ...child, input: '' })
      all.stdout += stdout
      if (exitCode !== 0) all.exitCode = 123
    }
    return all
  }

  /** Stands in for a program that is not interpreted. */
  async #other(words: readonly string[], place: string, child: Process): Promise<Result> {
    const command = this.#record(words, place, child)
    const { program } = command
    const answer = this.#world.tool(command)
    if (answer !== undefined) {
      if (CHANGES.test(words.join(' '))) this.#guesses.noteChange()
      return result(answer.status, answer.output)
    }
    if (program === 'sleep') this.#guesses.sleeps++
    if (program === 'trap' && this.#watcher.functions.get(words[1] ?? '')?.some(isKafkaTool)) {
      this.#guesses.doubt(place, 'a trap is not run')
    }
    if (SUCCEEDS.test(program) && !speaksOfChanges(words.join(' '))) return result(0)
    const inner = innerCommand(words.slice(1))
    if (inner.length > 0) return this.#program(inner, place, child)
    if (mayMakeTopics(words) || (isUnknown(program) && CHANGES.test(words.join(' ')))) {
      this.#run.isSetup = true
      this.#guesses.doubt(place, `${shown(program)} is not run`)
    } else if (isUnknown(program)) this.#guesses.doubt(place, 'only a container knows this command')
    else if (program.endsWith('.sh') && !isKafkaTool(program) && program !== 'run.sh') {
      this.#guesses.doubt(place, `${shown(program)} is not mounted from this machine`)
    }
    this.#guesses.current = `the result of ${shown(program)}`
    return result(0, `${UNKNOWN}\n`)
  }

  #record(words: readonly string[], place: string, { variables }: Process) {
    const command = { program: posix.basename(words[0] ?? ''), words, place }
    this.#run.commands.push(command)
    for (const [name, value] of Object.entries(variables)) {
      if (value !== this.#variables[name]) this.#run.assigned.set(name, value)
    }
    return command
  }

  async #shell(words: readonly string[], place: string, child: Process): Promise<Result> {
    const { options, isInline, operands } = shellArguments(words.slice(1))
    const [first, ...rest] = operands
    let text = isInline ? (first ?? '') : textOf(child.input)
    const isOneLine = !text.trim().includes('\n') || place.includes(', script line ')
    const placeAt = (line: number) => (isOneLine ? place : `${place}, script line ${line}`)
    let origin: Origin = { path: '', placeAt }
    if (!isInline && first !== undefined) {
      const file = await this.#find(first, child)
      if (file === undefined || file.text === '') return this.#other(operands, place, child)
      text = file.text
      origin = originOf(first, file.source)
    }
    const [name = 'sh', ...args] = isInline ? rest : operands
    const start = [['set', '--', ...args], ...(options.length > 0 ? [['set', ...options]] : [])]
    const body = await this.#load(text, origin)
    const { functions, definitions } = this.#watcher
    const inherited = this.#exported.flatMap((each) => definitions.get(each) ?? [])
    const before = [...inherited, ...start.map((it) => simple(...it))].map((it) => statement(it))
    // A name that is a function in one script may be a program in another.
    const programs = [...functions.keys()].map((name) => ({
      name,
      execute: (given: string[], context: Context) =>
        this.#program([name, ...given], this.#place, processOf(context)),
    }))
    const variables = { ...child.variables, 0: name }
    const input = first === undefined ? '' : child.input
    return this.#interpreter.spawn([...before, ...body], { ...child, variables, input }, programs)
  }

  async #textTool(words: readonly string[], place: string, child: Process): Promise<Result> {
    const [first = '', ...args] = words
    const program = posix.basename(first)
    const operands = args.filter((word) => !word.startsWith('-'))
    const paths = operands.map((word) => posix.resolve(child.cwd, word))
    if (program === 'cp' && paths.length === 2) {
      this.#run.copied.set(paths[1]!, paths[0]!)
      this.#run.copied.set(posix.join(paths[1]!, posix.basename(paths[0]!)), paths[0]!)
    }
    const redirected = this.#files.missed
    this.#files.missed = undefined
    const done = await this.#textResult(program, args, child)
    if (/^(mkdir|touch|tee|env|printenv|echo|printf)$/.test(program)) return done
    const missed = this.#files.missed
    const texts = [...args, child.input]
    for (const path of paths) texts.push((await this.#files.read(path))?.text ?? '')
    // The tools of just-bash lack some options.
    const isLacking =
      lacksOption(program, args) ||
      /(invalid|unrecognized|unknown) option|not supported/.test(done.stderr)
    if (missed === undefined && !isLacking && !texts.some(isUnknown)) {
      // Scripts call these two on files that may be missing.
      const hasFailed = (done.exitCode > 1 || done.stderr !== '') && !/^(ls|rm)$/.test(program)
      if (hasFailed) this.#guesses.doubt(place, `${program} fails here`)
      const option = /^(sed|awk|jq|e?grep)$/.test(program) ? args.findIndex(isFileOption) : -1
      const path = option === -1 ? undefined : posix.resolve(child.cwd, args[option + 1] ?? '')
      const file = path === undefined ? undefined : await this.#files.read(path)
      this.#checkImitation(program, file ? [...args, file.text] : args, place, done.stdout)
      return done
    }
    if (isLacking) this.#guesses.doubt(place, `this use of ${program} cannot be interpreted`)
    const isCopy = /^(cat|envsubst)$/.test(program) && missed === undefined
    if (!isCopy || child.input.trim() === UNKNOWN) {
      this.#record([...words, ...(redirected ? [redirected] : [])], place, child)
    }
    this.#guesses.current = missed ? `the file ${shown(missed)}` : `the input of ${program}`
    if (isCopy) return done
    return result(0, /^(cp|mv|rm|ln)$/.test(program) ? '' : `${UNKNOWN}\n`)
  }

  #checkImitation(program: string, args: readonly string[], place: string, output?: string): void {
    if (!isPartlyImitated(program, args, output)) return
    this.#guesses.doubt(place, `this use of ${program} is imitated only in part`)
  }

  async #textResult(program: string, args: readonly string[], child: Process): Promise<Result> {
    const { variables, input } = child
    if (program === 'envsubst') return result(0, envsubst(textOf(input), variables, args[0]))
    const cut = program === 'cut' ? cutFields(args) : undefined
    if (cut !== undefined) {
      const read = await this.#interpreter.textTool(['cat', ...cut.files], child)
      return { ...read, stdout: cut.apply(read.stdout) }
    }
    // Its unknown value would make all that `env` prints unknown.
    const { HOSTNAME: _, ...others } = variables
    return this.#interpreter.textTool([program, ...args], { ...child, variables: others })
  }
}

function processOf({ exportedEnv = {}, cwd, stdin }: Context): Process {
  const { 0: _, IFS: __, PWD: ___, ...variables } = exportedEnv
  return { variables, cwd, input: String(stdin) }
}

function originOf(path: string, source: string): Origin {
  return { path, placeAt: (line) => `${source} line ${line}` }
}

function isFileOption(word: string): boolean {
  return /^(-[a-zA-Z]{0,9}f|--file|--from-file)$/.test(word)
}

function isUnknown(text: string): boolean {
  return text.includes(UNKNOWN)
}

function isTextTool(name: string): boolean {
  return TEXT_TOOLS.some((each) => each === name)
}

function isScript(path: string, text: string): boolean {
  if (text.startsWith('#!')) return /^#!.*sh\b/.test(text.slice(0, 100))
  return text !== '' && (path.endsWith('.sh') || !text.includes('\0'))
}

/** Returns the name of a program or a file, without any arguments, which may be passwords. */
function shown(name: string): string {
  return name.trim().split(/\s/, 1)[0]!.replaceAll(UNKNOWN, '…').slice(0, 100)
}
