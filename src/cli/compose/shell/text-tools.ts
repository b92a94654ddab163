// The text tools of the grammar. Each throws `OutsideGrammar` for a use that is not listed here.
import { posix } from 'node:path'
import { integerOf } from './arithmetic.ts'
import { ascii } from './expand.ts'
import { posixPattern, replaced } from './patterns.ts'
import { LimitReached, withinLimit } from './script.ts'
import type { ShellState, Utility } from './state.ts'
import { OutsideGrammar } from './syntax.ts'
import { type Mark, markIn } from './unknowns.ts'
import { unescaped } from './word-parser.ts'

const MAX_NUMBERS = 10_000n
const CLASSES: Readonly<Record<string, string>> = {
  '[:lower:]': 'a-z',
  '[:upper:]': 'A-Z',
  '[:digit:]': '0-9',
  '[:space:]': '\t-\r ',
}

/** Ends a tool whose input is unknown. */
export class UnknownInput {
  readonly mark: Mark

  constructor(mark: Mark) {
    this.mark = mark
  }
}

export function outside(): never {
  throw new OutsideGrammar('this command')
}

/** Reads options of one letter. In `letters`, a colon follows those that take a value. */
export function optionsOf(args: readonly string[], letters: string) {
  const given: [string, string][] = []
  let at = 0
  for (; /^-./.test(args[at] ?? ''); at++) {
    if (args[at] === '--' && ++at) break
    for (let rest = args[at]!.slice(1); rest !== '';) {
      const letter = rest[0]!
      if (!/\w/.test(letter) || !letters.includes(letter)) outside()
      const takesValue = letters.includes(`${letter}:`)
      given.push([letter, takesValue ? rest.slice(1) || (args[++at] ?? outside()) : ''])
      rest = takesValue ? '' : rest.slice(1)
    }
  }
  const all = (letter: string) => given.filter(([it]) => it === letter).map(([, value]) => value)
  return { options: new Map(given), all, operands: args.slice(at) }
}

export function known(text: string): string {
  if (markIn(text)) throw new UnknownInput(markIn(text)!)
  return text
}

function textIn(files: readonly string[], state: ShellState): string {
  if (files.length > 1 || /^-./.test(files[0] ?? '')) outside()
  return (files[0] ?? '-') === '-' ? state.input() : state.read(files[0]!)
}

function linesOf(text: string): string[] {
  return text === '' ? [] : text.replace(/\n$/, '').split('\n')
}

function joined(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('')
}

const grep: Utility = (args, state) => {
  const { options, all, operands } = optionsOf(args, 'EFciqvwxe:')
  const texts = options.has('e') ? all('e') : operands.slice(0, 1)
  const patterns = texts
    .flatMap((it) => it.split('\n'))
    .map((text) => {
      const source = options.has('F') ? text.replace(/[\\.*^$[]/g, '\\$&') : text
      if (options.has('i')) ascii(source)
      if (!options.has('w')) return posixPattern(source, options.has('E'), options.has('i'))
      if (!/^\w([\w.-]*\w)?$/.test(text) || options.has('x')) outside()
      return posixPattern(`(^|\\W)${source}(\\W|$)`, true, options.has('i'))
    })
  const text = textIn(operands.slice(options.has('e') ? 0 : 1), state)
  const found = linesOf(text).filter((line) => {
    const matches = patterns.some((it) =>
      options.has('x') ? it.matches(line) : it.matcher(line).find(),
    )
    return !markIn(line) && matches !== options.has('v')
  })
  if (options.has('q') && found.length > 0) return 0
  known(text)
  if (!options.has('q')) state.print(joined(options.has('c') ? [`${found.length}`] : found))
  return Number(found.length === 0)
}

/** Reads `/PATTERN/d` and `s/PATTERN/TEXT/g`. An edit returns undefined to delete its line. */
function editsOf(script: string, isExtended: boolean): ((line: string) => string | undefined)[] {
  const edits: ReturnType<typeof editsOf> = []
  let at = 0
  const field = (end: string) => {
    const start = at
    while ((script[at] ?? outside()) !== end) at += script[at] === '\\' ? 2 : 1
    const text = script.slice(start, at++)
    return end !== '/' && text.includes(`\\${end}`) ? outside() : text
  }
  while (at < script.length) {
    const command = script[at++]!
    if (/[\s;]/.test(command)) continue
    const end = command === '/' ? '/' : command === 's' ? (script[at++] ?? '') : outside()
    const source = field(/^[/|#,@!:]$/.test(end) ? end : outside()) || outside()
    const pattern = posixPattern(source, isExtended)
    const text = command === 's' ? field(end) : ''
    const [flags = ''] = script.slice(at).split(/[\s;]/, 1)
    at += flags.length
    if (command === '/' ? flags !== 'd' : !/^g?$/.test(flags)) outside()
    const pieces = text.match(/\\.|./gs) ?? []
    const isGroup = (piece: string) => /^\\[1-9]/.test(piece)
    const lacks = (piece: string) => source.includes('|') || Number(piece[1]) > pattern.groupCount()
    if (pieces.some((it) => (isGroup(it) ? lacks(it) : /^\\[^n&/\\"'.]|^\n/.test(it)))) outside()
    const replacement = (group: (index: number) => string) =>
      pieces
        .map((it) =>
          it === '&'
            ? group(0)
            : isGroup(it)
              ? group(Number(it[1]))
              : it === '\\n'
                ? '\n'
                : it.at(-1),
        )
        .join('')
    if (command === '/') edits.push((line) => (pattern.matcher(line).find() ? undefined : line))
    else edits.push((line) => replaced(pattern, line, flags === 'g', replacement))
  }
  return edits
}

const sed: Utility = (args, state) => {
  const { options, all, operands } = optionsOf(
    args.filter((it) => it !== '-i'),
    'Ere:',
  )
  const script = options.has('e') ? all('e').join('\n') : (operands[0] ?? outside())
  const edits = editsOf(script, options.has('E') || options.has('r'))
  const files = operands.slice(options.has('e') ? 0 : 1)
  const text = known(textIn(files, state))
  const lines = linesOf(text).map((first) =>
    edits.reduce<string | undefined>(
      (line, edit) => (line === undefined ? line : edit(line)),
      first,
    ),
  )
  const output = joined(lines.filter((line) => line !== undefined))
  const edited = text.endsWith('\n') || lines.at(-1) === undefined ? output : output.slice(0, -1)
  if (args.includes('-i')) state.write(files[0] ?? outside(), edited, false)
  else state.print(edited)
}

const cut: Utility = (args, state) => {
  const { options, operands } = optionsOf(args, 'd:f:')
  const delimiter = ascii(options.get('d') ?? '\t')
  const [, first, dash, last] =
    /^([1-9]\d?)(-?)([1-9]\d?)?$/.exec(options.get('f') ?? '') ?? outside()
  if (delimiter.length !== 1 || delimiter === '\n' || (last && (!dash || +last < Number(first))))
    outside()
  const end = dash ? Number(last ?? Infinity) : Number(first)
  const fieldsOf = (line: string) =>
    line
      .split(delimiter)
      .slice(Number(first) - 1, end)
      .join(delimiter)
  const lines = linesOf(known(textIn(operands, state)))
  state.print(joined(lines.map((line) => (line.includes(delimiter) ? fieldsOf(line) : line))))
}

/** Follows only `{ print $N }`, also after `NR > N`. */
const awk: Utility = (args, state) => {
  const { options, operands } = optionsOf(args, 'F:')
  const program = (operands[0] ?? '').replaceAll(' ', '')
  const [, skipped = 0, field] = /^(?:NR>(\d))?\{print\$([1-9]);?\}$/.exec(program) ?? outside()
  const separator = options.get('F')
  if (separator !== undefined && !/^[,:;=/]$/.test(separator)) outside()
  const fieldsOf = (line: string) =>
    separator ? line.split(separator) : (line.match(/[^ \t]+/g) ?? [])
  const lines = linesOf(known(textIn(operands.slice(1), state))).slice(Number(skipped))
  state.print(joined(lines.map((line) => fieldsOf(line)[Number(field) - 1] ?? '')))
}

function charactersOf(set: string): string {
  const text = ascii(CLASSES[set] ?? unescaped(set) ?? outside())
  if (text.includes('[') && text.includes(']') && text !== '[]') outside()
  return text.replace(/(.)-(.)/gs, (_, first: string, last: string) => {
    const length = last.charCodeAt(0) - first.charCodeAt(0) + 1
    if (length < 1) outside()
    return String.fromCharCode(...Array.from({ length }, (_, step) => first.charCodeAt(0) + step))
  })
}

const tr: Utility = (args, state) => {
  const { options, operands } = optionsOf(args, 'd')
  const [from = '', to = ''] = operands.map(charactersOf)
  if (operands.length !== (options.has('d') ? 1 : 2) || operands.includes('')) outside()
  // A class may replace only the class of the other case.
  if (CLASSES[operands[1] ?? ''] && !operands.every((it) => /lower|upper/.test(it))) outside()
  const translated = (character: string) => {
    const at = from.lastIndexOf(character)
    return at === -1 ? character : (to[at] ?? to.at(-1) ?? '')
  }
  state.print([...known(state.input())].map(translated).join(''))
}

const seq: Utility = (args, state) => {
  if (args.length < 1 || args.length > 3) outside()
  const numbers = args.map(integerOf)
  const last = numbers.pop()!
  const [first = 1n, step = 1n] = numbers
  if (step <= 0n) outside()
  if ((last - first) / step > MAX_NUMBERS) throw new LimitReached('size')
  for (let number = first; number <= last; number += step) state.print(`${number}\n`)
}

/** Returns `head` or `tail`. */
function linePicker(isHead: boolean): Utility {
  return (args, state) => {
    const { options, operands } = optionsOf(
      args.map((it, at) => (at === 0 ? it.replace(/^-(?=\d)/, '-n') : it)),
      'n:',
    )
    const [, plus, digits] = /^(\+?)([1-9]\d{0,5})$/.exec(options.get('n') ?? '10') ?? outside()
    const lines = known(textIn(operands, state)).match(/[^\n]+\n?|\n/g) ?? []
    const count = Number(digits)
    state.print((isHead ? lines.slice(0, count) : lines.slice(plus ? count - 1 : -count)).join(''))
  }
}

export function formatted([format = '-', ...values]: readonly string[]): string {
  if (format.startsWith('-')) outside()
  const pieces = (unescaped(known(format)) ?? outside()).split(/(%-?\d{0,3}.?)/s)
  const rest = [...values]
  const converted = (piece: string) => {
    if (piece === '%%') return '%'
    const [, flag, width, kind] = /^%([-0]?)(\d*)([sd])$/.exec(piece) ?? outside()
    const value = rest.shift() ?? (kind === 'd' ? '0' : '')
    if (markIn(value) || piece === '%s') return value
    const text = kind === 'd' ? String(integerOf(value)) : ascii(value)
    if (flag === '0' && (kind === 's' || text.startsWith('-'))) outside()
    return flag === '-' ? text.padEnd(Number(width)) : text.padStart(Number(width), flag || ' ')
  }
  let output = ''
  do output = withinLimit(output + pieces.map((it, at) => (at % 2 ? converted(it) : it)).join(''))
  while (rest.length > 0 && rest.length < values.length)
  return output
}

const echo: Utility = (args, state) => {
  const count = [...args, ''].findIndex((it) => !/^-[ne]+$/.test(it))
  const letters = args.slice(0, count).join('')
  const text = args.slice(count).join(' ')
  // Where sh is dash, it replaces escapes by itself.
  const isDisputed = state.options.has('posix') && text.includes('\\') && !letters.includes('e')
  if (isDisputed || /^-[neE]+$/.test(args[count] ?? '')) outside()
  const output = letters.includes('e') ? (unescaped(text) ?? outside()) : text
  state.print(letters.includes('n') ? output : `${output}\n`)
}

const cat: Utility = (args, state) => {
  for (const name of args.length === 0 ? ['-'] : args) {
    const text = textIn([name], state)
    state.print(text)
    if (name !== '-' && text === markIn(text)) throw new UnknownInput(text)
  }
}

const tee: Utility = (args, state) => {
  const { options, operands } = optionsOf(args, 'a')
  const text = state.input()
  for (const name of operands) state.write(name, text, options.has('a'))
  state.print(text)
}

const envsubst: Utility = (args, state) => {
  const variables = args.length === 0 ? state.exported : outside()
  const lookup = (_: string, braced?: string, bare = '') => variables.get(braced ?? bare) ?? ''
  state.print(state.input().replace(/\$(?:\{([A-Za-z_]\w{0,200})\}|([A-Za-z_]\w{0,200}))/g, lookup))
}

/** These pass unknown text on. Any other tool has unknown output if an argument is unknown. */
export const PASSES_MARKS = /^(echo|printf|cat)$/

export const TEXT_TOOLS: ReadonlyMap<string, Utility> = new Map(
  Object.entries<Utility>({
    ...{ echo, cat, tee, envsubst, grep, sed, cut, awk, tr, seq },
    head: linePicker(true),
    tail: linePicker(false),
    printf: (args, state) => state.print(formatted(args)),
    wc: (args, state) => {
      if (args.join() !== '-l') outside()
      state.print(`${known(state.input()).split('\n').length - 1}\n`)
    },
    basename: ([path = '', suffix = '', ...others], state) => {
      const name = /^-|^\/*$/.test(path) || others.length > 0 ? outside() : posix.basename(path)
      const isCut = name !== suffix && name.endsWith(suffix)
      state.print(`${isCut ? name.slice(0, name.length - suffix.length) : name}\n`)
    },
    dirname: (args, state) => {
      const [path = '-', ...others] = optionsOf(args, '').operands
      if (/^-|\/\//.test(path) || others.length > 0) outside()
      state.print(`${posix.dirname(path)}\n`)
    },
  }),
)

/** Returns the commands that xargs runs. */
export function xargsCalls(args: readonly string[], input: string): string[][] {
  const { options, operands } = optionsOf(args, 'rn:I:P:')
  if (/["'\\]/.test(known(input))) outside()
  const command = operands.length > 0 ? operands : ['echo']
  const sign = options.get('I')
  if (sign !== undefined) {
    if (options.has('n') || sign === '') outside()
    const lines = linesOf(input)
      .map((line) => line.replace(/^[ \t]+/, ''))
      .filter((line) => line !== '')
    return lines.map((line) => command.map((word, at) => (at ? word.split(sign).join(line) : word)))
  }
  const items = input.match(/[^ \t\n]+/g) ?? []
  if (items.length === 0) return options.has('r') ? [] : [[...command]]
  const size = Number(integerOf(options.get('n') ?? `${items.length}`))
  return Array.from(
    { length: size < 1 ? outside() : Math.ceil(items.length / size) },
    (_, index) => [...command, ...items.slice(index * size, (index + 1) * size)],
  )
}
