// Rewrites the syntax tree of a script, so that each command and each decision passes a hook. That
// gives every call its line, and shows where a result that we can only guess decides something. It
// also mends where just-bash differs from bash: a command's name is split into words, `exec` ends
// the script, `&` and `|` start subshells, and `set -e` spares `$(…)` and the left of `&&` or `||`.
import type { CommandNode, ScriptNode, SimpleCommandNode, StatementNode, WordNode } from 'just-bash'
import { hasArgumentAsKey, overflowTestOf } from './arithmetic.ts'
import {
  braceSubscript,
  mapsDeclaredBy,
  redirectPipeStatus,
  SAVED_STATUS,
  savingPipeStatus,
} from './parameters.ts'
import {
  branch,
  fieldOf,
  group,
  harmless,
  isCommand,
  literalOf,
  type NodeOf,
  nodesIn,
  STATUS,
  simple,
  statement,
  variablesIn,
} from './syntax.ts'

/** These parse their arguments as assignments, or need the status before or their own input. */
const UNTOUCHED =
  /^(local|declare|typeset|export|readonly|break|continue|return|exit|read|mapfile|readarray)$/
/** Commands that change nothing which a later command could use. */
const QUIET =
  /^(echo|printf|sleep|:|true|false|cat|date|kill|wait|nc|curl|wget|grep|head|tail|tee|jq|break|local)$/

export type Hook = (variables: ReadonlyMap<string, string>, status: number) => number | undefined

/** A command that is about to run. */
export interface Call {
  readonly words: readonly string[]
  readonly place: string
  readonly node: SimpleCommandNode
  readonly isInBackground: boolean
  /** Whether the command is in a substitution, which uses its output. */
  readonly isCaptured: boolean
}

/** What a loop knows of its rounds. */
export interface Loop {
  readonly place: string
  /** Whether the loop does nothing but wait. */
  readonly isQuiet: boolean
  readonly isEndless: boolean
}

/** The interpreter's side of the hooks. */
export interface Watcher {
  /** Returns a command that calls `hook`, and that keeps `$?` unless that returns a status.
   * The elements of `arrays` are among the variables that it gets. */
  hook(hook: Hook, arrays?: readonly string[]): SimpleCommandNode
  /** Returns a command that provides a file for `<`, if only the image could have it. */
  input(path: WordNode): SimpleCommandNode
  /** Returns a command that fills `slot` with the statements for a call. */
  resolver(call: Omit<Call, 'words'>, words: WordNode[], slot: NodeOf<'Group'>): SimpleCommandNode
  /** Returns a command that notes that the words for `slot` are about to be expanded. */
  expanding(slot: NodeOf<'Group'>, place: string): SimpleCommandNode
  /** The functions that any script has defined, with the names of the commands in them. */
  readonly functions: Map<string, readonly string[]>
  readonly definitions: Map<string, CommandNode>
  /** The names of the associative arrays that any script declares. */
  readonly maps: Set<string>
  exportFunctions(names: readonly string[]): void
  /** Returns a command that notes a doubt, if it `applies` to the variables at that time. */
  doubt(
    place: string,
    cause: string,
    applies?: (variables: ReadonlyMap<string, string>) => boolean,
  ): SimpleCommandNode
  /** Starts a decision that reads these variables. */
  beginDecision(
    names: readonly string[],
    variables: ReadonlyMap<string, string>,
    place: string,
  ): void
  /** Notes a doubt if the decision rested on a guess. */
  endDecision(place: string): void
  /** Returns what is asked after each test of a loop: whether the loop must be left. */
  enterLoop(loop: Loop): (goesOn: boolean) => boolean
}

/** Where a script comes from. */
export interface Origin {
  /** The value of `BASH_SOURCE`. */
  readonly path: string
  readonly placeAt: (line: number) => string
}

export class Rewriter {
  readonly #watcher: Watcher
  readonly #origin: Origin
  #line = 1
  /** In a substitution, lines count from its start, so that of the outer command stays. */
  #substitutions = 0
  #backgrounds = 0
  /** The number of enclosing blocks whose output goes to a file. */
  #redirected = 0
  /** Whether the innermost loop only waits. */
  #isWaiting = true
  #readsPipeStatus = false

  constructor(watcher: Watcher, origin: Origin) {
    this.#watcher = watcher
    this.#origin = origin
  }

  rewrite({ statements }: ScriptNode): StatementNode[] {
    const name = `__source_${Buffer.from(this.#origin.path).toString('hex')}`
    let isRead = false
    for (const node of nodesIn(statements)) {
      braceSubscript(node)
      for (const map of mapsDeclaredBy(node)) this.#watcher.maps.add(map)
      if (redirectPipeStatus(node)) this.#readsPipeStatus = true
      if (/^BASH_SOURCE(\[0\])?$/.test(fieldOf(node, 'parameter'))) {
        isRead = Reflect.set(node, 'parameter', name)
      } else if (fieldOf(node, 'type') === 'FunctionDef') {
        this.#watcher.functions.set(fieldOf(node, 'name'), actionsIn(Reflect.get(node, 'body')))
      }
    }
    const source = statement(simple('declare', '-g', `${name}=${this.#origin.path}`))
    return [...(isRead ? [source] : []), ...this.#block(statements)]
  }

  /** Rewrites a script that just-bash has found itself, as in `$(( $(…) ))`. */
  rewriteInner(script: ScriptNode): StatementNode[] {
    return [...this.rewrite(script), harmless(this.#end(['=']))]
  }

  #block(statements: readonly StatementNode[]): StatementNode[] {
    return statements.map((each) => {
      if (!each.background) return this.#statement(each)
      this.#backgrounds++
      const body = [this.#statement({ ...each, background: false })]
      this.#backgrounds--
      const subshell = harmless({ type: 'Subshell', body, redirections: [] })
      return statement(group(subshell, statement(simple(':'))))
    })
  }

  /** Turns `&&`, `||` and `!` into `if`. */
  #statement(whole: StatementNode): StatementNode {
    const { pipelines, operators } = whole
    const last = pipelines.at(-1)
    if (last === undefined) return whole
    const keep = () => [this.#keepStatus()]
    if (pipelines.length > 1) {
      const before = { ...whole, pipelines: pipelines.slice(0, -1) }
      const after = { ...whole, pipelines: [last], operators: [] }
      const actions = actionsIn(after, this.#isWaiting)
      const condition = this.#condition([before], actions)
      const rest = [this.#statement(after)]
      const isAnd = operators[pipelines.length - 2] === '&&'
      return statement(isAnd ? branch(condition, rest, keep()) : branch(condition, keep(), rest))
    }
    const commands = last.commands.map((command): CommandNode => {
      const rewritten = this.#withInputs(command)
      if (last.commands.length === 1) return rewritten
      return { type: 'Subshell', body: [statement(rewritten)], redirections: [] }
    })
    const pipeline = { ...whole, operators: [], pipelines: [{ ...last, commands, negated: false }] }
    const setsStatuses = commands.length > 1 || last.commands.some(isCommand)
    const plain = this.#readsPipeStatus && setsStatuses ? this.#withPipeStatus(pipeline) : pipeline
    if (!last.negated) return plain
    return statement(branch([plain], [harmless(simple('false'))], [statement(simple(':'))]))
  }

  #withPipeStatus(pipeline: StatementNode): StatementNode {
    const restore = this.#watcher.hook((variables) => Number(variables.get(SAVED_STATUS)))
    return statement(group(pipeline, statement(savingPipeStatus()), statement(restore)))
  }

  #keepStatus(): StatementNode {
    return harmless(this.#watcher.hook(() => undefined))
  }

  #withInputs(node: CommandNode): CommandNode {
    const inputs = node.redirections.flatMap(({ operator, target }) => {
      const isPlain = target.type === 'Word' && ![...nodesIn(target)].some(isScript)
      return operator === '<' && isPlain ? harmless(this.#watcher.input(target)) : []
    })
    const before = [...inputs, ...this.#arithmeticCheck(node)]
    const rewritten = this.#command(node)
    return before.length === 0 ? rewritten : group(...before, statement(rewritten))
  }

  #arithmeticCheck(node: CommandNode): StatementNode[] {
    const overflows = overflowTestOf(node)
    if (overflows === undefined) return []
    const line = (this.#substitutions === 0 && lineOf(node)) || this.#line
    const place = this.#origin.placeAt(line)
    const { doubt, maps } = this.#watcher
    const misreads = () => hasArgumentAsKey(node, maps)
    return [
      doubt(place, 'this arithmetic may need more bits than the interpreter has', overflows),
      doubt(place, 'an element of an array is misread in this arithmetic', misreads),
    ].map(harmless)
  }

  #command(node: CommandNode): CommandNode {
    if (this.#substitutions === 0) this.#line = lineOf(node) ?? this.#line
    switch (node.type) {
      case 'SimpleCommand':
        return this.#simple(node)
      case 'If':
        return this.#if(node)
      case 'Case':
        return this.#case(node)
      case 'While':
      case 'Until':
        return this.#while(node)
      case 'For':
      case 'CStyleFor': {
        const { body, ...head } = node
        const check = this.#checkOf(node.type === 'For' ? lossyIn(head) : head)
        if (node.type === 'For' && node.words?.some(matchesFolders)) {
          const place = this.#origin.placeAt(this.#line)
          check.push(harmless(this.#watcher.doubt(place, 'this pattern also matches files here')))
        }
        this.#substitute(head)
        const loop = { ...node, body: this.#inLoop(body, () => this.#block(body)) }
        return check.length === 0 ? loop : group(...check, statement(loop))
      }
      case 'FunctionDef': {
        const definition = { ...node, body: group(statement(this.#command(node.body))) }
        this.#watcher.definitions.set(node.name, definition)
        return definition
      }
      case 'Group':
      case 'Subshell': {
        this.#substitute(node.redirections)
        const depth = node.redirections.some(writesFile) ? 1 : 0
        this.#redirected += depth
        const body = this.#block(node.body)
        this.#redirected -= depth
        return { ...node, body }
      }
      default: {
        const begin = this.#begin(node)
        this.#substitute(node)
        return group(begin, statement(node))
      }
    }
  }

  #simple(node: SimpleCommandNode): CommandNode {
    const { name, args, assignments, redirections } = node
    const place = this.#origin.placeAt(this.#line)
    const keepsStatus = name === null && variablesIn(assignments).includes('?')
    const check = this.#checkOf(keepsStatus ? assignments : lossyIn(node))
    this.#substitute(node)
    const literal = literalOf(name) ?? ''
    const [option = '', ...names] = args.map((word) => literalOf(word) ?? '')
    if (literal === 'export' && option === '-f') this.#watcher.exportFunctions(names)
    if (/^(local|declare)$/.test(literal) && option === '-n') {
      check.push(harmless(this.#watcher.doubt(place, 'a reference to a variable may be misread')))
    }
    const isOutputKept = this.#substitutions + this.#redirected > 0
    if (literal === 'trap' && isOutputKept && this.#prints(args[0])) {
      check.push(harmless(this.#watcher.doubt(place, 'a trap is not run')))
    }
    // Nobody reads the output, and just-bash would send that of `$(…)` along with it.
    if (literal === 'exec' && args.length === 0) {
      if (isOutputKept) {
        check.push(harmless(this.#watcher.doubt(place, 'this redirection is not followed')))
      }
      node.redirections = redirections.filter(
        ({ fd, operator }) => (fd ?? 1) > 2 || operator[0] === '<',
      )
    }
    const fields = [option, ...names].filter((word) => /^[A-Za-z_]\w*$/.test(word))
    if (literal === 'read' && fields.length > 1) {
      // An unknown line fills only the first field.
      const after = this.#checkOf(fields.map((parameter) => ({ parameter })))
      return group(harmless(node), ...after, statement(this.#watcher.hook(() => undefined)))
    }
    if (name === null && [...nodesIn(assignments)].some(isScript)) {
      // The last statement fails as the substitution did, so that `set -e` notices.
      return group(...check, statement(node), statement(this.#watcher.hook(() => undefined)))
    }
    if (name === null || UNTOUCHED.test(literal) || (literal === 'exec' && args.length === 0)) {
      return check.length === 0 ? node : group(...check, statement(node))
    }
    const slot = group()
    const call = {
      place,
      node,
      isInBackground: this.#backgrounds > 0,
      isCaptured: this.#substitutions > 0,
    }
    const resolver = this.#watcher.resolver(call, [name, ...args], slot)
    const before =
      variablesIn([name, args]).length > 0
        ? [...check, harmless(this.#watcher.expanding(slot, place))]
        : check
    return { ...group(...before, harmless(resolver), statement(slot)), redirections }
  }

  /** Reports whether the action of a trap, which may be the name of a function, prints something. */
  #prints(word: WordNode | undefined): boolean {
    const action = [...nodesIn(word)].map((part) => fieldOf(part, 'value')).join('')
    if (action.includes('>&2')) return false
    const commands = this.#watcher.functions.get(action) ?? action.split(/[\s;]+/)
    return commands.some((command) => /^(echo|printf|cat)$/.test(command))
  }

  #if(node: NodeOf<'If'>): CommandNode {
    const bodies = [node.clauses.map(({ body }) => body), node.elseBody]
    const actions = actionsIn(bodies, this.#isWaiting)
    this.#substitute(node.redirections)
    const clauses = node.clauses.map(({ condition, body }) => ({
      condition: this.#condition(condition, actions),
      body: this.#block(body),
    }))
    return { ...node, clauses, elseBody: node.elseBody && this.#block(node.elseBody) }
  }

  #case(node: NodeOf<'Case'>): CommandNode {
    const begin = this.#begin(node.word)
    const end = harmless(this.#end(actionsIn(node.items, this.#isWaiting)))
    this.#substitute([node.word, node.redirections, node.items.map(({ patterns }) => patterns)])
    const done = statement(simple(':'))
    const items = node.items.map((item) => {
      return { ...item, body: [end, ...(item.body.length > 0 ? this.#block(item.body) : [done])] }
    })
    const any: WordNode = { type: 'Word', parts: [{ type: 'Glob', pattern: '*' }] }
    items.push({ type: 'CaseItem', patterns: [any], body: [end, done], terminator: ';;' })
    return group(begin, statement({ ...node, items }))
  }

  #while(node: NodeOf<'While' | 'Until'>): CommandNode {
    const first = node.condition[0]?.pipelines[0]?.commands[0]
    const place = this.#origin.placeAt(this.#line)
    const isEndless = first?.type === 'SimpleCommand' && /^(true|:)$/.test(literalOf(first.name)!)
    const actions = actionsIn(node.body).filter((it) => it !== '=')
    const isWhile = node.type === 'While'
    let mustLeave = (_: boolean) => false
    const enter = this.#watcher.hook(() => {
      mustLeave = this.#watcher.enterLoop({ place, isEndless, isQuiet: this.#areQuiet(actions) })
      return undefined
    })
    const end = this.#watcher.hook((_, status) =>
      mustLeave((status === 0) === isWhile) ? Number(isWhile) : undefined,
    )
    this.#substitute(node.redirections)
    const loop = this.#inLoop(node.body, () => ({
      ...node,
      condition: [this.#begin(statusIn(node.condition)), ...this.#block(node.condition)],
      body: this.#block(node.body),
    }))
    loop.condition.push(statement(end))
    return group(harmless(enter), statement(loop))
  }

  #inLoop<Result>(body: readonly StatementNode[], rewrite: () => Result): Result {
    const outer = this.#isWaiting
    this.#isWaiting = this.#areQuiet(actionsIn(body).filter((it) => it !== '='))
    const result = rewrite()
    this.#isWaiting = outer
    return result
  }

  /** Rewrites a condition that decides about `actions`. */
  #condition(statements: readonly StatementNode[], actions: readonly string[]): StatementNode[] {
    const begin = this.#begin(statusIn(statements))
    const block = this.#block(statements)
    return [begin, ...block, statement(this.#end(actions))]
  }

  #begin(tree: unknown): StatementNode {
    const names = variablesIn(tree)
    const place = this.#origin.placeAt(this.#line)
    const begin: Hook = (variables) => void this.#watcher.beginDecision(names, variables, place)
    const arrays = [...nodesIn(tree)].flatMap(
      (node) => /^(\w+)\[/.exec(fieldOf(node, 'parameter'))?.[1] ?? [],
    )
    return harmless(this.#watcher.hook(begin, arrays))
  }

  #end(actions: readonly string[]): SimpleCommandNode {
    const place = this.#origin.placeAt(this.#line)
    return this.#watcher.hook(() => {
      if (!this.#areQuiet(actions)) this.#watcher.endDecision(place)
      return undefined
    })
  }

  /** Returns hooks that note a doubt if a variable in the tree is unknown. */
  #checkOf(tree: unknown): StatementNode[] {
    const calls = [...nodesIn(tree)].some((node) => fieldOf(node, 'type') === 'ArithCommandSubst')
    if (!calls && variablesIn(tree).length === 0) return []
    return [this.#begin(tree), harmless(this.#end(['=']))]
  }

  #areQuiet(actions: readonly string[], callers: readonly string[] = []): boolean {
    return actions.every((name) => {
      const inner = this.#watcher.functions.get(name)
      if (inner === undefined || callers.length > 3) return QUIET.test(name)
      return this.#areQuiet(inner, [...callers, name])
    })
  }

  /** Rewrites the scripts in the substitutions of words. */
  #substitute(tree: unknown): void {
    this.#substitutions++
    for (const node of nodesIn(tree, (each) => !isScript(each))) {
      if (!isScript(node) || node.statements.length === 0 || readsFile(node)) continue
      // As a condition, the script is spared by `set -e`.
      const spared = branch(
        this.#block(node.statements),
        [this.#keepStatus()],
        [this.#keepStatus()],
      )
      node.statements = [
        harmless({ type: 'Subshell', body: [statement(spared)], redirections: [] }),
      ]
    }
    this.#substitutions--
  }
}

function isScript(node: object): node is ScriptNode {
  return fieldOf(node, 'type') === 'Script'
}

/** Reports whether a word is a pattern that ends with a slash, which just-bash drops. */
function matchesFolders({ parts }: WordNode): boolean {
  const endsWithSlash = fieldOf(parts.at(-1) ?? {}, 'value').endsWith('/')
  return endsWithSlash && parts.some(({ type }) => type === 'Glob')
}

/** Reports whether a substitution is `$(<FILE)`. */
function readsFile({ statements }: ScriptNode): boolean {
  const first = statements[0]?.pipelines[0]?.commands[0]
  return first?.type === 'SimpleCommand' && first.name === null && first.assignments.length === 0
}

function lineOf(node: CommandNode): number | undefined {
  for (const each of nodesIn(node)) {
    const line: unknown = Reflect.get(each, 'line')
    if (typeof line === 'number') return line
  }
  return undefined
}

/** Returns the expansions whose result no longer shows that a value in them was unknown. */
function lossyIn(tree: unknown): object[] {
  return [...nodesIn(tree, (node) => !isScript(node))].filter((node) => {
    const operation = fieldOf(Object(Reflect.get(node, 'operation')), 'type')
    return (
      fieldOf(node, 'type') === 'ArithmeticExpression' ||
      fieldOf(node, 'parameter') === 'RANDOM' ||
      /^(UseAlternative|Length|Substring|Indirection|Pattern\w+)$/.test(operation)
    )
  })
}

function statusIn(tree: unknown): WordNode[] {
  return variablesIn(tree).includes('?') ? [STATUS] : []
}

/**
 * Returns the names of the commands in a tree. `=` stands for an assignment, and `?` for anything
 * else that may matter. To give up with an error does not, since that gets a warning of its own.
 */
function actionsIn(tree: unknown, isBreakQuiet = true): string[] {
  return [...nodesIn(tree)].flatMap((node) => {
    if (fieldOf(node, 'type') === 'ArithmeticCommand') return '='
    if (!isCommand(node)) return []
    const name = node.name === null ? '=' : (literalOf(node.name) ?? '?')
    const writes = node.redirections.some(({ operator, target }) => {
      return /^>>?$/.test(operator) && target.type === 'Word' && literalOf(target) !== '/dev/null'
    })
    if (writes || (name === 'break' && !isBreakQuiet)) return '?'
    const givesUp = /^(exit|return)$/.test(name) && /^[1-9]/.test(literalOf(node.args[0]) ?? '')
    return givesUp || name === '[' || name === 'test' ? [] : name
  })
}

function writesFile({ fd, operator, target }: CommandNode['redirections'][number]): boolean {
  const isDevice = target.type === 'Word' && literalOf(target)?.startsWith('/dev/')
  return (fd ?? 1) === 1 && /^&?>[>|]?$/.test(operator) && !isDevice
}
