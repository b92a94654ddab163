// The commands that change the shell itself. Each throws `OutsideGrammar` for a use that is not
// listed here.
import { test } from './conditions.ts'
import type { Expander } from './expand.ts'
import { Jump, type ShellState, type Utility } from './state.ts'
import type { Assignment } from './syntax.ts'
import { optionsOf, outside } from './text-tools.ts'
import { markIn, markOfSplit } from './unknowns.ts'

const NAME = /^[A-Za-z_]\w*$/
const LONG_OPTIONS = new Map(
  Object.entries({
    errexit: 'e',
    nounset: 'u',
    xtrace: 'x',
    allexport: 'a',
    noglob: 'f',
    errtrace: 'E',
    pipefail: 'pipefail',
  }),
)

/** Expands an assignment, and returns the function that makes it. */
export function prepared(
  assignment: Assignment,
  state: ShellState,
  expander: Expander,
): () => void {
  const { name, index, isAppend, elements } = assignment
  if (elements === undefined) {
    const value = expander.text(assignment.value)
    const key = index && expander.key(name, index)
    return () => state.set(name, (isAppend ? (state.get(name, key) ?? '') : '') + value, key)
  }
  const entries = elements.flatMap(({ key, value }): (readonly [string | undefined, string])[] =>
    key
      ? [[expander.text(key), expander.text(value)]]
      : expander.fields([value]).map((it) => [undefined, it]),
  )
  return () => {
    const old = state.variable(name)
    const values = new Map(isAppend ? old?.values : [])
    let next = Math.max(-1, ...[...values.keys()].map(Number)) + 1
    for (const [key, value] of entries) {
      if ((key !== undefined) !== (old?.isMap === true)) outside()
      values.set(key ?? String(next++), value)
    }
    const doubt = markOfSplit([...values.values()]) ?? markIn(...values.keys())
    state.change(name, { values, doubt: (isAppend ? old?.doubt : undefined) ?? doubt })
  }
}

/** Does the work of `local`, `declare`, `export` and `readonly`. */
export function declare(
  [command = '', ...args]: readonly string[],
  assignments: readonly (readonly [name: string, assign: () => void])[],
  state: ShellState,
): void {
  const { options, operands } = optionsOf(args, command === 'export' ? 'f' : 'aAgrx')
  if (options.has('f')) {
    for (const name of operands) state.exportedFunctions.add(name)
    return
  }
  const given = operands.map((word) => {
    const [name = ''] = word.split('=', 1)
    const assign = () => word !== name && state.set(name, word.slice(name.length + 1))
    return [NAME.test(name) ? name : outside(), assign] as const
  })
  const scope = state.scopes.at(-1)!
  if (command === 'local' && state.scopes.length === 1) outside()
  for (const [name, assign] of [...given, ...assignments]) {
    const { isExported = false, isReadonly } = state.variable(name) ?? {}
    if (!/^(export|readonly)$/.test(command) && !options.has('g') && !scope.has(name)) {
      scope.set(name, isReadonly ? outside() : { values: new Map(), isExported })
    }
    if (options.has('A')) state.change(name, { isMap: true })
    assign()
    if (command === 'export' || options.has('x')) state.change(name, { isExported: true })
    if (command === 'readonly' || options.has('r')) state.change(name, { isReadonly: true })
  }
}

/** Applies the options of `set` or of a shell, and returns the other arguments. */
export function setOptions(
  args: readonly string[],
  state: ShellState,
  more = '',
): readonly string[] {
  let at = 0
  for (; /^[-+]\w/.test(args[at] ?? ''); at++) {
    const [sign, ...letters] = args[at]!
    for (const letter of letters) {
      const option = letter === 'o' ? (LONG_OPTIONS.get(args[++at] ?? '') ?? outside()) : letter
      if (letter !== 'o' && !`euxafEm${more}`.includes(letter)) outside()
      if (sign === '-') state.options.add(option)
      else state.options.delete(option)
    }
  }
  return args.slice(at)
}

/** Splits a line as `read` does. The last of `count` fields gets the rest. */
function fieldsOf(line: string, separators: string, count: number): string[] {
  const isSeparator = (at: number) => at < line.length && separators.includes(line[at]!)
  const isBlank = (at: number) => isSeparator(at) && ' \t\n'.includes(line[at]!)
  const fields: string[] = []
  let at = 0
  let end = line.length
  while (isBlank(at)) at++
  while (end > at && isBlank(end - 1)) end--
  while (at < end) {
    const start = at
    while (at < end && !isSeparator(at)) at++
    const field = line.slice(start, at)
    while (isBlank(at)) at++
    if (isSeparator(at)) at++
    while (isBlank(at)) at++
    if (fields.length === count - 1 && at < end) return [...fields, line.slice(start, end)]
    fields.push(field)
  }
  return fields
}

const read: Utility = (args, state) => {
  const { options, operands } = optionsOf(args, 'ra:')
  const array = options.get('a')
  const names = array ? [array] : operands.length > 0 ? operands : ['REPLY']
  if (!names.every((name) => NAME.test(name))) outside()
  const stream = state.streams.get(0) ?? { text: '' }
  const [line = ''] = stream.text.split('\n', 1)
  const separators = array || operands.length > 0 ? (state.get('IFS') ?? ' \t\n') : ''
  const isEscaped = !options.has('r') && line.includes('\\')
  const mark = markIn(line, separators) ?? (isEscaped ? state.unknown('this line') : state.doubt)
  if (mark !== undefined) {
    for (const name of names) state.change(name, { doubt: mark })
    stream.text = mark
    return mark
  }
  const fields = fieldsOf(line, separators, array ? Infinity : names.length)
  if (array) state.setAll(array, fields)
  else for (const [at, name] of names.entries()) state.set(name, fields[at] ?? '')
  const isWhole = stream.text.length > line.length
  stream.text = stream.text.slice(line.length + 1)
  return Number(!isWhole)
}

const mapfile: Utility = ([option, name = '', ...others], state) => {
  if (option !== '-t' || !NAME.test(name) || others.length > 0) outside()
  const text = state.input()
  state.setAll(name, text === '' ? [] : text.replace(/\n$/, '').split('\n'))
  if (markIn(text)) state.change(name, { doubt: markIn(text) })
}

function countOf(text: string): number {
  return /^\d{1,3}$/.test(text) ? Number(text) : outside()
}

function jump(kind: Jump['kind']): Utility {
  return ([given], state) => {
    if (kind === 'exit' || kind === 'return') {
      throw new Jump(
        kind,
        given === undefined ? state.status : (markIn(given) ?? countOf(given) % 256),
      )
    }
    throw (given ?? '1') === '1' ? new Jump(kind, 0) : outside()
  }
}

export const BUILTINS: ReadonlyMap<string, Utility> = new Map(
  Object.entries<Utility>({
    ...{ read, mapfile, readarray: mapfile, test, ':': () => 0, true: () => 0, false: () => 1 },
    ...{
      exit: jump('exit'),
      return: jump('return'),
      break: jump('break'),
      continue: jump('continue'),
    },
    '[': (args, state) => (args.at(-1) === ']' ? test(args.slice(0, -1), state) : outside()),
    pwd: (_, state) => state.print(`${state.cwd}\n`),
    cd: (args, state) => {
      const [path = '-'] = optionsOf(args, '').operands
      state.cwd = state.pathOf(path === '-' ? outside() : (state.ownDoubt ?? path))
    },
    set: (args, state) => {
      const before = [...state.options]
        .sort()
        .join()
        .replace(/[xE],?/g, '')
      const rest = setOptions(args, state)
      const after = [...state.options]
        .sort()
        .join()
        .replace(/[xE],?/g, '')
      if (state.ownDoubt && before !== after) state.doubts.exit ??= state.ownDoubt
      if (rest.length > 0) state.setArguments(rest[0] === '--' ? rest.slice(1) : outside())
    },
    shift: ([count = '1'], state) => {
      const mark = markOfSplit(state.args)
      if (mark !== undefined && state.args.slice(0, countOf(count)).some((it) => markIn(it)))
        return mark
      if (countOf(count) > state.args.length) return 1
      return void state.setArguments(state.args.slice(countOf(count)))
    },
    unset: (names, state) => {
      for (const name of names) {
        if (!NAME.test(name) || state.scopes.slice(1, -1).some((it) => it.has(name))) outside()
        state.change(name, {
          values: new Map(),
          doubt: undefined,
          isMap: false,
          isExported: false,
        })
      }
    },
    trap: ([text = '', ...events], state) => {
      if (events.some((it) => /^(DEBUG|RETURN)$/i.test(it))) outside()
      // No signal comes while a cluster is set up.
      const runs = text !== '-' && events.some((it) => /^(EXIT|ERR|0)$/i.test(it))
      if (runs) state.traps.push({ text, place: state.machine.place })
    },
  }),
)
