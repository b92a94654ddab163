// Translates the patterns of the shell, grep and sed for RE2. Each throws `OutsideGrammar` for a
// form that is not listed here.
import { RE2JS } from 're2js'
import { compileRe2, RE2JSException } from '../../../base/re2.ts'
import { withinLimit } from './script.ts'
import { OutsideGrammar } from './syntax.ts'

const BRACKETS = /\[[!^]?(?:\[:(?:alpha|digit|alnum|upper|lower|space|blank):\]|[^[\]\\])+\]/y

/** Makes each character of a text stand for itself, in a glob or in a pattern of RE2. */
export function quoted(text: string): string {
  return text.replace(/[!-/:-@[-^`{-~]/g, '\\$&')
}

export function compiled(source: string, flags = 0): RE2JS {
  try {
    return compileRe2(source, flags | RE2JS.DOTALL)
  } catch (error) {
    throw error instanceof RE2JSException ? new OutsideGrammar('this pattern') : error
  }
}

function bracketsAt(pattern: string, at: number): string {
  BRACKETS.lastIndex = at
  const found = BRACKETS.exec(pattern)?.[0]
  if (found === undefined || /^\[(:|[!^]\])/.test(found)) throw new OutsideGrammar('this pattern')
  return found
}

/** Returns the source of a glob. `any` stands for its asterisks. */
export function globSource(glob: string, any = '.*'): string {
  let source = ''
  for (let at = 0; at < glob.length; at++) {
    const character = glob[at]!
    if (character === '\\') source += quoted(glob[++at] ?? '\\')
    else if (character === '[' && glob.includes(']', at)) {
      const brackets = bracketsAt(glob, at)
      source += brackets.replace(/^\[!/, '[^')
      at += brackets.length - 1
    } else if (character === '(') throw new OutsideGrammar('this pattern')
    else source += character === '*' ? any : character === '?' ? '.' : quoted(character)
  }
  return source
}

export function matchesGlob(glob: string, text: string): boolean {
  return compiled(globSource(glob)).matches(text)
}

/** Compiles a basic or an extended regular expression of POSIX, which takes the longest match. */
export function posixPattern(pattern: string, isExtended: boolean, ignoresCase = false): RE2JS {
  let source = ''
  /** Whether the last token can be repeated. */
  let isAtom = false
  for (let at = 0; at < pattern.length; at++) {
    const isEscaped = pattern[at] === '\\'
    const character = pattern[isEscaped ? ++at : at] ?? ''
    const isOperator = '(){}|+?'.includes(character)
      ? isEscaped !== isExtended
      : !isEscaped && '.*^$['.includes(character)
    let token = isOperator ? character : quoted(character)
    if (isEscaped && /^[\w<>`']?$/.test(character)) {
      if (!/^[sSwW]$/.test(character)) throw new OutsideGrammar('this pattern')
      token = `\\${character}`
    } else if (token === '[') {
      token = bracketsAt(pattern, at)
      at += token.length - 1
    } else if (token === '{') {
      const [whole, counts] =
        /^(\d{1,3}(?:,\d{0,3})?)\\?\}/.exec(pattern.slice(at + 1, at + 11)) ?? []
      if (whole === undefined) throw new OutsideGrammar('this pattern')
      token = `{${counts}}`
      at += whole.length
    }
    const isMisplaced =
      token === '^'
        ? isAtom
        : token === '$'
          ? !/^(\\?[|)]|$)/.test(pattern.slice(at + 1, at + 3))
          : /^[*+?{]/.test(token) && !isAtom
    if (isMisplaced) throw new OutsideGrammar('this pattern')
    isAtom = !/^[*+?{(|^$]/.test(token)
    source += token
  }
  return compiled(source, RE2JS.LONGEST_MATCH | (ignoresCase ? RE2JS.CASE_INSENSITIVE : 0))
}

/** Replaces the first match, or all of them. */
export function replaced(
  pattern: RE2JS,
  text: string,
  isGlobal: boolean,
  replacement: (group: (index: number) => string) => string,
): string {
  const matcher = pattern.matcher(text)
  let result = ''
  let end = -1
  while ((end === -1 || isGlobal) && matcher.find()) {
    if (matcher.end() === end) continue
    result += text.slice(Math.max(0, end), matcher.start())
    result = withinLimit(result + replacement((index) => matcher.group(index) ?? ''))
    end = matcher.end()
  }
  return result + text.slice(Math.max(0, end))
}
