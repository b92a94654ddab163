// Reads what a Dockerfile gives a container. Nothing is built, so RUN has no effect.
import { dirname, join, posix } from 'node:path'
import { parsedJson } from '../../base/json/json.ts'
import { UsageError } from '../usage-error.ts'
import { interpolate, type Lookup, type Variable } from './interpolation.ts'
import { refusal, type Value } from './values.ts'

/** A file or folder of this machine, or a text, that a container has at `target`. */
export interface Mount {
  readonly target: string
  readonly path?: string | undefined
  readonly text?: string | undefined
}

interface BuiltCommand {
  readonly words: readonly string[]
  readonly place?: string | undefined
}

/** What a stage of a Dockerfile says in FROM, ENV, COPY, WORKDIR, ENTRYPOINT and CMD. */
export interface BuiltImage {
  readonly base: string
  readonly variables: Map<string, Variable>
  readonly copies: Mount[]
  workingFolder?: string
  entrypoint?: BuiltCommand
  command?: BuiltCommand | undefined
}

export interface Build {
  readonly placeAt: (line: number) => string
  /** The folder that files are copied from. */
  readonly context: string
  readonly args: ReadonlyMap<string, Variable>
  /** The stage to build, if it is not the last one. */
  readonly target: string | undefined
}

interface Instruction {
  readonly name: string
  readonly rest: string
  readonly line: number
  /** The text of its here-document. */
  readonly document: string | undefined
}

/** The most steps of a Dockerfile. An instruction is one, and so is each word of a COPY. */
const MAX_STEPS = 2_000

/** Throws `UsageError`. */
export function builtImage(text: string, build: Build): BuiltImage {
  const stages = new Map<string, BuiltImage>()
  let image: BuiltImage = { base: '', variables: new Map(), copies: [] }
  let inherited: BuiltCommand | undefined
  const args = new Map<string, string>()
  const lookup: Lookup = (name) => image.variables.get(name)?.value ?? args.get(name)
  let steps = 0
  for (const instruction of instructionsOf(text)) {
    const { name, rest } = instruction
    const place = build.placeAt(instruction.line)
    steps += /^(COPY|ADD)$/.test(name) ? rest.split(/[\s,]+/).length : 1
    if (steps > MAX_STEPS) throw refusal(place, `there are more than ${MAX_STEPS} steps`)
    const words = () => wordsOf(rest, lookup).filter((word) => !word?.startsWith('--'))
    if (name === 'FROM') {
      const [base = '', , stage = ''] = words().map((word) => word?.toLowerCase())
      const earlier = stages.get(base) ?? { base, variables: [], copies: [] }
      image = { ...earlier, variables: new Map(earlier.variables), copies: [...earlier.copies] }
      inherited = image.command
      if (stage !== '') stages.set(stage, image)
    } else if (name === 'ARG') {
      for (const [key, usual] of words().map(pairOf)) {
        const value = build.args.get(key)?.value ?? usual
        if (value !== undefined) args.set(key, value)
      }
    } else if (name === 'ENV') {
      const [first, ...others] = words()
      const joined = others.includes(undefined) ? [] : [`${first}=${others.join(' ')}`]
      const pairs = first === undefined || first.includes('=') ? [first, ...others] : joined
      for (const [key, value] of pairs.map(pairOf)) {
        if (value !== undefined) image.variables.set(key, { value, place })
      }
    } else if (name === 'WORKDIR') {
      image.workingFolder = posix.resolve(image.workingFolder ?? '/', words()[0] ?? '')
    } else if (name === 'COPY' || name === 'ADD') {
      image.copies.push(...copiesOf(instruction, lookup, image, build.context))
    } else if (name === 'CMD' || name === 'ENTRYPOINT') {
      const given = { words: listOf(rest) ?? ['/bin/sh', '-c', rest], place }
      if (name === 'CMD') image.command = given
      else image.entrypoint = given
      // A new entry point discards the command of the image that the stage starts from.
      if (image.command === inherited) image.command = undefined
    }
  }
  return stages.get(build.target?.toLowerCase() ?? '') ?? image
}

/** Returns the words of the image that remain beside the `entrypoint` and `command` of a service. */
export function builtCommand(
  image: BuiltImage | undefined,
  entrypoint: Value | undefined,
  command: Value | undefined,
): BuiltCommand {
  const parts = entrypoint ? [] : [image?.entrypoint, command ? undefined : image?.command]
  return { words: parts.flatMap((it) => it?.words ?? []), place: parts.findLast(Boolean)?.place }
}

function instructionsOf(text: string): Instruction[] {
  const instructions: Instruction[] = []
  const lines = text.split('\n')
  for (let index = 0; index < lines.length; index++) {
    const line = index + 1
    const parts: string[] = []
    for (; index < lines.length; index++) {
      const part = lines[index]!.trimEnd()
      const isBlank = part === '' || part.trimStart().startsWith('#')
      if (!isBlank) parts.push(part.replace(/\\$/, ''))
      if (isBlank ? parts.length === 0 : !part.endsWith('\\')) break
    }
    const whole = parts.join('').trim()
    const [name = ''] = whole.split(/\s/, 1)
    const mark = /^(RUN|COPY|ADD)$/i.test(name) && /\s<<-?["']?(\w+)/.exec(whole)?.[1]
    const start = index + 1
    if (mark) while (++index < lines.length && lines[index]!.trim() !== mark);
    const document = mark ? `${lines.slice(start, index).join('\n')}\n` : undefined
    const rest = whole.slice(name.length).trim()
    if (name !== '') instructions.push({ name: name.toUpperCase(), rest, line, document })
  }
  return instructions
}

/** Splits words, and replaces variables. A word is undefined if it needs one of the base image. */
function wordsOf(text: string, lookup: Lookup): (string | undefined)[] {
  const templates = ['']
  let quote = ''
  for (let index = 0; index < text.length; index++) {
    const character = text[index]!
    const next = text[index + 1] ?? ''
    const isEscape =
      character === '\\' && (quote === '' || (quote === '"' && '"\\$'.includes(next)))
    const last = templates.length - 1
    if (character === quote) quote = ''
    else if (quote === '' && /["']/.test(character)) quote = character
    else if (quote === '' && /\s/.test(character)) templates.push('')
    else if (isEscape) templates[last] += (text[++index] ?? '').replace('$', () => '$$')
    else templates[last] += quote === "'" && character === '$' ? '$$' : character
  }
  return templates.filter((it) => it !== '').map((template) => expanded(template, lookup))
}

function expanded(template: string, lookup: Lookup): string | undefined {
  const unset: string[] = []
  try {
    const text = interpolate(template, lookup, '', (name) => unset.push(name))
    return unset.length === 0 ? text : undefined
  } catch (error) {
    if (error instanceof UsageError) return undefined
    throw error
  }
}

function pairOf(word = ''): [string, string | undefined] {
  const [key = '', ...value] = word.split('=')
  return [key, value.length === 0 ? undefined : value.join('=')]
}

/** Returns the words of an instruction that is written as a list in JSON. */
function listOf(text: string): string[] | undefined {
  const list = parsedJson(text)
  return Array.isArray(list) ? list.map(String) : undefined
}

function copiesOf(
  { rest, document }: Instruction,
  lookup: Lookup,
  { workingFolder = '/' }: BuiltImage,
  context: string,
): Mount[] {
  const all = listOf(rest.slice(Math.max(0, rest.indexOf('[')))) ?? wordsOf(rest, lookup)
  const sources = all.filter((word) => !word?.startsWith('--'))
  const last = sources.pop()
  if (last === undefined || rest.includes('--from')) return []
  const target = posix.resolve(workingFolder, last)
  if (document !== undefined) return [{ target, text: document }]
  return sources.flatMap((source) => {
    if (source === undefined) return []
    const path = join(context, source)
    // A pattern stands for all files of its folder.
    if (/[*?]/.test(posix.basename(source))) return { target, path: dirname(path) }
    // The target is the copy itself, or the folder that gets it.
    return [target, posix.join(target, posix.basename(source))].map((it) => ({ target: it, path }))
  })
}
