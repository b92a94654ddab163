// Expands words as bash does. An expansion outside the grammar, or of unknown text, is unknown.
import { posix } from 'node:path'
import { ASSIGNS, evaluate } from './arithmetic.ts'
import { compiled, globSource, matchesGlob, quoted, replaced } from './patterns.ts'
import { UNKNOWN, withinLimit } from './script.ts'
import { Jump, type ShellState, shown } from './state.ts'
import { literalOf, type Node, OutsideGrammar, type Parameter, type Word } from './syntax.ts'
import { markIn, markOfSplit } from './unknowns.ts'

/** The variables that bash sets itself, or that an image has. */
const OF_CONTAINER =
  /^([$!_-]|S?RANDOM|SECONDS|LINENO|E?UID|PPID|EPOCH\w+|FUNCNAME|PIPESTATUS|BASH\w*|HOSTNAME|OSTYPE|OLDPWD|USER|SHELL|\w+_HOME)$/

/** A part of a word after its expansion. Undefined ends a field, as between the elements of `$@`. */
type Piece =
  { readonly text: string; readonly isQuoted: boolean; readonly splits?: boolean } | undefined

export class Expander {
  readonly #state: ShellState
  /** Runs commands in a subshell, and returns their output. */
  readonly #capture: (body: Node) => string

  constructor(state: ShellState, capture: (body: Node) => string) {
    this.#state = state
    this.#capture = capture
  }

  /** Expands a word without splitting it. `quote` is applied to its quoted parts. */
  text(word: Word, quote = (text: string) => text): string {
    const pieces = this.#pieces(word)
    return withinLimit(
      pieces.map((it) => (it?.isQuoted ? quote(it.text) : (it?.text ?? ' '))).join(''),
    )
  }

  /** Returns the arguments that words stand for. One with `UNKNOWN` may be any number of them. */
  fields(words: readonly Word[]): string[] {
    return words.flatMap((word) => this.#split(this.#pieces(word)))
  }

  /** Returns the value of an arithmetic expression, or a mark. */
  number(text: string): string {
    const state = this.#state
    const get = (name: string) => this.#valueOf(name) ?? ''
    const set = (name: string, value: string) => state.set(name, value)
    const names = text.match(/[A-Za-z_]\w*/g) ?? []
    const value =
      markIn(text, ...names.map(get)) ?? state.orUnknown(() => String(evaluate(text, { get, set })))
    if (markIn(value) && ASSIGNS.test(text)) {
      for (const name of names) state.change(name, { doubt: value })
    }
    return value
  }

  /** Returns the key that a subscript stands for. */
  key(name: string, index: Word): string {
    const text = this.text(index)
    if (this.#state.variable(name)?.isMap) return text
    const key = this.number(text)
    return key.startsWith('-') ? this.#state.unknown('this element') : key
  }

  #pieces(word: Word): Piece[] {
    const state = this.#state
    state.machine.step()
    return word.flatMap((part, at): Piece | Piece[] => {
      const { isQuoted } = part
      const value = (text: string) => ({ text, isQuoted, splits: !isQuoted })
      if (part.kind === 'text') {
        const isHome = at === 0 && !isQuoted && part.text.startsWith('~')
        return isHome ? value(state.unknown('the home folder')) : part
      }
      if (part.kind === 'arithmetic') return value(this.number(this.text(part.text)))
      if (part.kind === 'other') return value(state.orUnknown(outside))
      if (part.kind === 'parameter') {
        const found = state.orUnknown(() => this.#parameter(part, isQuoted))
        return typeof found === 'string' ? value(found) : found
      }
      const output = this.#capture(part.body)
      if (part.kind === 'output') return value(output.replace(/(?<!\n)\n+$/, ''))
      const path = `/tmp/.output-${state.machine.files.written.size}`
      state.machine.files.write(path, output, false)
      return value(path)
    })
  }

  #valueOf(name: string): string | undefined {
    const state = this.#state
    const { args } = state
    if (name === '0') return state.name
    if (name === '?') return String(state.status)
    if (name === 'PWD') return state.cwd
    if (name === 'BASH_SOURCE') return state.origin.path
    if (name === '#') return markOfSplit(args) ?? String(args.length)
    if (/^\d/.test(name)) return markOfSplit(args.slice(0, Number(name))) ?? args[Number(name) - 1]
    if (state.variable(name) || !OF_CONTAINER.test(name)) return state.get(name)
    return state.unknown(`the value of ${name}`)
  }

  /** Returns the elements that a parameter stands for, or undefined if it is no list. */
  #elements({ prefix, name, index, operator }: Parameter): readonly string[] | undefined {
    const state = this.#state
    if (/^[@*]$/.test(name)) return prefix === '!' ? outside() : state.args
    if (/^[@*]$/.test(operator)) outside()
    if (!/^[@*]$/.test(literalOf(index) ?? '')) return undefined
    const { values = new Map<string, string>(), isMap, doubt } = state.variable(name) ?? {}
    const unknown = doubt ?? (state.variable(name) ? undefined : markIn(this.#valueOf(name)))
    if (unknown !== undefined) return [unknown + UNKNOWN]
    const rank = isMap ? bucketOf : Number
    const keys = [...values.keys()].reverse().sort((one, other) => rank(one) - rank(other))
    // A slice counts keys, and not elements.
    if (operator === ':' && (isMap || keys.some((key, at) => key !== `${at}`))) outside()
    return prefix === '!' ? keys : keys.map((key) => values.get(key)!)
  }

  #scalar({ prefix, name, index }: Parameter): string | undefined {
    const key = index && this.key(name, index)
    const isPlain = key === undefined || !this.#state.variable(name)
    const value = markIn(key) ?? (isPlain ? this.#valueOf(name) : this.#state.get(name, key))
    if (prefix !== '!' || markIn(value)) return value
    return /^\w+$/.test(value ?? '') ? this.#valueOf(value!) : outside()
  }

  #parameter(parameter: Parameter, isQuoted: boolean): string | Piece[] {
    const state = this.#state
    const { prefix, name, index, operator, operands } = parameter
    const [operand = []] = operands
    const list = this.#elements(parameter)
    const values = list ?? [this.#scalar(parameter) ?? []].flat()
    const mark = markIn(...values)
    const isSet = operator.startsWith(':') ? values.join(' ') !== '' : values.length > 0
    if (/[-+=?]/.test(operator)) {
      // A value with known text in it is not empty.
      if (mark !== undefined && !/[ -~]/.test(values.join(''))) return mark
      if (operator.endsWith('+') && !isSet) return list && values.length === 0 ? [] : ''
      if (operator.endsWith('+') || (operator.endsWith('-') && !isSet)) {
        const pieces = this.#pieces(operand).map((it) => it && { ...it, splits: !it.isQuoted })
        return pieces.length === 0 ? '' : pieces
      }
      if (!isSet && operator.endsWith('?')) throw new Jump('exit', 1)
      if (!isSet) {
        if (list || index || prefix) outside()
        state.set(name, this.text(operand))
        return state.get(name)!
      }
    } else if (!list && values.length === 0 && state.options.has('u')) throw new Jump('exit', 1)
    if (prefix === '#') {
      return list
        ? (markOfSplit(list) ?? `${list.length}`)
        : (mark ?? `${ascii(values[0] ?? '').length}`)
    }
    if (list === undefined) return values.length === 0 ? '' : this.#edited(values[0]!, parameter)
    const edited =
      operator === ':'
        ? this.#slice(/^[@*]$/.test(name) ? [state.name, ...list] : list, operands)
        : list.map((value) => this.#edited(value, parameter))
    if (isQuoted && (literalOf(index) ?? name) === '*') {
      return edited.join((state.get('IFS') ?? ' ').slice(0, 1))
    }
    // Bash has rules of its own for the elements of a list between other separators.
    if (!isQuoted && !/^[ \t\n]+$/.test(state.get('IFS') ?? ' ')) outside()
    return edited.flatMap((text) => [undefined, { text, isQuoted, splits: !isQuoted }]).slice(1)
  }

  #slice(values: readonly string[], operands: readonly Word[]): string[] {
    const [start = 0, length = values.length] = operands.map((it) =>
      Number(this.number(this.text(it))),
    )
    if (!(start >= -values.length && length >= 0) || markOfSplit(values)) outside()
    return values.slice(start).slice(0, length)
  }

  #edited(value: string, { operator, operands }: Parameter): string {
    if (!/^[#%/^,]|^:$/.test(operator)) return value
    if (markIn(value)) return markIn(value)!
    if (operator === ':') return this.#slice([...ascii(value)], operands).join('')
    if (operator === '^^') return ascii(value).toUpperCase()
    if (operator === ',,') return ascii(value).toLowerCase()
    const glob = this.text(operands[0] ?? [], quoted)
    const replacement = this.text(operands[1] ?? [])
    const mark = markIn(glob, replacement)
    if (mark !== undefined) return mark
    const source = globSource(glob, operator === '#' ? '.*?' : '.*')
    if (operator === '%') return replaced(compiled(`^(.*)${source}$`), value, false, (it) => it(1))
    // Releases of bash differ in what these mean.
    if (/[&\\]/.test(replacement) || (/^\/\/?$/.test(operator) && glob === '')) outside()
    const anchored = `${operator.includes('#') ? '^' : ''}${source}${operator.includes('%') ? '$' : ''}`
    return replaced(compiled(anchored), value, operator === '//', () => replacement)
  }

  #split(pieces: readonly Piece[]): string[] {
    const separators = this.#state.get('IFS') ?? ' \t\n'
    const fields: string[] = []
    let field: { text: string; glob: string } | undefined
    /** Whether blanks have ended the last field, so that a separator after them ends none. */
    let isAfterBlank = false
    const add = (text: string, glob: string) => {
      field = { text: withinLimit((field?.text ?? '') + text), glob: (field?.glob ?? '') + glob }
      isAfterBlank = false
    }
    const end = () => {
      if (field !== undefined) fields.push(...this.#paths(field.text, field.glob))
      field = undefined
    }
    for (const piece of pieces) {
      if (piece === undefined) end()
      else if (!piece.splits) add(piece.text, piece.isQuoted ? quoted(piece.text) : piece.text)
      else if (markIn(separators)) add(markIn(separators) + UNKNOWN, '')
      else {
        for (const character of piece.text) {
          if (!separators.includes(character)) {
            add(markIn(character) ? character + UNKNOWN : character, character)
          } else if (' \t\n'.includes(character)) {
            isAfterBlank ||= field !== undefined
            end()
          } else {
            if (!isAfterBlank) add('', '')
            isAfterBlank = false
            end()
          }
        }
      }
    }
    end()
    return fields
  }

  /** Expands a pattern in the last part of a path. */
  #paths(text: string, glob: string): string[] {
    const state = this.#state
    const isPattern = (it: string) => /[*?]|\[[^[\]]*\]/.test(it.replace(/\\./gs, ''))
    if (state.options.has('f') || !isPattern(glob) || markIn(text)) return [text]
    // No file has the name of an address, an option or a setting.
    if (/^-|[:=]/.test(text)) return [text]
    const { files } = state.machine
    const start = text.slice(0, text.lastIndexOf('/') + 1)
    const last = glob.slice(glob.lastIndexOf('/') + 1)
    const folder = state.pathOf(start)
    const found = state.orUnknown(() => {
      if (isPattern(glob.slice(0, glob.length - last.length))) outside()
      const names = files.namesIn(folder).filter((name) => {
        return (!name.startsWith('.') || /^\\?\./.test(last)) && matchesGlob(last, name)
      })
      const paths = names.map((name) => posix.join(folder, name))
      const isSettled = paths.every(
        (it) => !files.doubted.has(it) && (files.read(it) || files.isFolder(it)),
      )
      const isInImage = files.mayBeInImage(posix.join(folder, '_'))
      if (isSettled && names.length > 0 && !(isInImage && folder === '/'))
        return names.map((name) => start + name)
      const isLiteral = isSettled && !(isInImage && (start || /^[*?]/.test(last)))
      return isLiteral ? [text] : state.unknown(`the files ${shown(text)}`)
    })
    return typeof found === 'string' ? [found + UNKNOWN] : found
  }
}

function outside(): never {
  throw new OutsideGrammar('this expansion')
}

/** The lengths and the cases of other text depend on the locale. */
export function ascii(text: string): string {
  return /[\u007f-\uffff]/.test(text) ? outside() : text
}

/** Returns the place of a key in the hash table of bash 5, which decides the order of a loop. */
function bucketOf(key: string): number {
  return (
    Buffer.from(key).reduce((hash, byte) => Math.imul(hash, 16_777_619) ^ byte, 0x811c9dc5) & 1023
  )
}
