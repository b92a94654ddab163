// Reads the commands of a script. It throws `OutsideGrammar` for any syntax that it does not have.
import {
  type Assignment,
  type CaseItem,
  literalOf,
  type Node,
  OutsideGrammar,
  type Redirection,
  type Word,
} from './syntax.ts'
import { braceWords, WORD_END, WordParser } from './word-parser.ts'

const KEYWORD =
  /(?:if|then|elif|else|fi|for|while|until|do|done|case|esac|in|function|select|coproc|time|\[\[|\]\]|[{}!])(?![^ \t\n;&|<>()])/y
const CLOSING = /^(then|elif|else|fi|do|done|esac|\})$/
export const DECLARES = /^(local|declare|typeset|export|readonly)$/
const ALL_ARGUMENTS: Word = [
  { kind: 'parameter', prefix: '', name: '@', operator: '', operands: [], isQuoted: true },
]

export function parse(text: string, line = 1): Node {
  return new Parser(text, line).script()
}

class Parser extends WordParser {
  /** The here-documents whose texts begin after this line. */
  #documents: { readonly to: Redirection; readonly mark: Word }[] = []

  script(): Node {
    const body = this.list()
    this.expect(/$/y)
    return body
  }

  protected inner(text: string): Node {
    return parse(text, this.line)
  }

  protected list(): Node {
    const line = this.line
    const items: Node[] = []
    while (this.#skipLines() && !this.peek(/\)|;;/y) && !CLOSING.test(this.#keyword())) {
      const body = this.#chain(() => this.#pipeline())
      items.push(this.take('&') ? { kind: '&', body, line: body.line } : body)
      if (items.at(-1) === body && !this.take(/;(?!;)/y) && !this.peek(/\n/y)) break
    }
    return { kind: 'list', items, line }
  }

  #skipBlanks(): void {
    this.take(/(?:[ \t]|\\\n)*(?:#[^\n]*)?/y)
  }

  /** Skips empty lines, and reads here-documents. Returns whether any text is left. */
  #skipLines(): boolean {
    for (this.#skipBlanks(); this.take('\n'); this.#skipBlanks()) {
      for (const { to, mark } of this.#documents.splice(0)) to.target = this.#document(to, mark)
    }
    return this.at < this.text.length
  }

  #document({ operator }: Redirection, mark: Word): Word {
    const end = mark.map((part) => (part.kind === 'text' ? part.text : '$')).join('')
    const line = this.line
    let text = ''
    while (this.at < this.text.length) {
      if (operator === '<<-') this.take(/\t*/y)
      const next = this.expect(/[^\n]*/y)
      this.take('\n')
      if (next === end) break
      text += `${next}\n`
    }
    if (mark.some(({ isQuoted }) => isQuoted)) return [{ kind: 'text', text, isQuoted: true }]
    return new Parser(text, line).word('', true)
  }

  #keyword(): string {
    this.#skipBlanks()
    return this.peek(KEYWORD)?.[0] ?? ''
  }

  #takeKeyword(keyword: string): boolean {
    return this.#keyword() === keyword && this.take(keyword) !== undefined
  }

  #listUntil(keyword: string): Node {
    const body = this.list()
    if (!this.#takeKeyword(keyword)) throw new OutsideGrammar('this syntax', this.line)
    return body
  }

  /** Reads what `next` reads, joined by one of the operators. */
  #chain(next: () => Node, operators = /&&|\|\|/y): Node {
    for (let left = next(); ;) {
      this.#skipBlanks()
      const operator = this.take(operators)
      if (operator === undefined) return left
      this.#skipLines()
      left = { kind: operator === '&&' ? '&&' : '||', left, right: next(), line: left.line }
    }
  }

  #pipeline(): Node {
    const line = this.line
    if (this.#takeKeyword('!')) return { kind: '!', body: this.#pipeline(), line }
    this.#takeKeyword('time')
    const items = [this.#command()]
    while (this.take(/\|(?![|&])/y) && this.#skipLines()) items.push(this.#command())
    return items.length === 1 ? items[0]! : { kind: 'pipe', items, line }
  }

  #command(): Node {
    const keyword = this.#keyword()
    const line = this.line
    if (this.#takeKeyword('function') || this.peek(/[\w.:-]{1,200}[ \t]{0,9}\([ \t]{0,9}\)/y)) {
      const name = this.expect(/[ \t]*[\w.:-]+/y).trim()
      this.take(/[ \t]*\([ \t]*\)/y)
      this.#skipLines()
      return { kind: 'function', name, body: this.#command(), line }
    }
    if (keyword === '' && !this.peek(/\(/y)) return this.#simple()
    const body = this.#compound(this.expect(keyword || /\(\(?/y), line)
    const redirections: Redirection[] = []
    while (this.#redirection(redirections));
    return redirections.length === 0 ? body : { kind: 'redirected', body, redirections, line }
  }

  #compound(opening: string, line: number): Node {
    if (opening === '((') return { kind: 'arithmetic', text: this.arithmetic(), line }
    if (opening === '(') return { kind: 'subshell', body: this.enclosed(), line }
    if (opening === '{') return this.#listUntil('}')
    if (opening === 'if') return this.#if(line)
    if (opening === 'for') return this.#for(line)
    if (opening === 'case') return this.#case(line)
    if (opening === '[[') {
      const body = this.#conditions()
      this.expect(']]')
      return { kind: '[[', body, line }
    }
    if (opening !== 'while' && opening !== 'until') throw new OutsideGrammar('this syntax', line)
    const written = this.#listUntil('do')
    const test: Node = opening === 'while' ? written : { kind: '!', body: written, line }
    return { kind: 'while', test, body: this.#listUntil('done'), line }
  }

  #if(line: number): Node {
    const test = this.#listUntil('then')
    const body = this.list()
    if (this.#takeKeyword('elif')) {
      return { kind: 'if', test, body, otherwise: this.#if(this.line), line }
    }
    this.#takeKeyword('else')
    return { kind: 'if', test, body, otherwise: this.#listUntil('fi'), line }
  }

  #for(line: number): Node {
    const body = () => {
      this.take(/[ \t]*;/y)
      this.#skipLines()
      this.expect('do')
      return this.#listUntil('done')
    }
    if (this.take(/[ \t]*\(\(/y)) {
      const part = (end: string): Node => ({ kind: 'arithmetic', text: this.arithmetic(end), line })
      const start: Node = { kind: '!', body: part(';'), line }
      const [test, step] = [part(';'), part('))')]
      return {
        kind: 'list',
        items: [start, { kind: 'while', test, step, body: body(), line }],
        line,
      }
    }
    const name = this.expect(/[ \t]+\w+/y).trim()
    this.#skipLines()
    if (!this.#takeKeyword('in'))
      return { kind: 'for', name, words: [ALL_ARGUMENTS], body: body(), line }
    const words: Word[] = []
    while (this.#hasWord()) words.push(...braceWords(this.word()))
    return { kind: 'for', name, words, body: body(), line }
  }

  #case(line: number): Node {
    const word = this.#operand()
    this.#skipLines()
    this.expect('in')
    const items: CaseItem[] = []
    while (this.#skipLines() && this.#keyword() !== 'esac') {
      this.take('(')
      const patterns = [this.#operand()]
      while (this.take(/[ \t]*\|/y)) patterns.push(this.#operand())
      this.expect(/[ \t]*\)/y)
      items.push({ patterns, body: this.list() })
      if (!this.take(';;')) break
    }
    this.expect('esac')
    return { kind: 'case', word, items, line }
  }

  #conditions(): Node {
    return this.#chain(() => this.#chain(() => this.#condition(), /&&/y), /\|\|/y)
  }

  #condition(): Node {
    const line = this.line
    if (this.#takeKeyword('!')) return { kind: '!', body: this.#condition(), line }
    if (this.take('(')) {
      const inner = this.#conditions()
      this.expect(')')
      return inner
    }
    const words: Word[] = []
    while (this.#skipLines() && this.#keyword() !== ']]' && !this.peek(/&&|\|\||\)/y)) {
      if (literalOf(words.at(-1)) === '=~') words.push(this.word(' \t\n)', false, true))
      else words.push(this.take(/[<>]/y) ? [{ kind: 'other', isQuoted: true }] : this.#operand())
    }
    return { kind: 'comparison', words, line }
  }

  #hasWord(): boolean {
    this.#skipBlanks()
    return this.at < this.text.length && !WORD_END.includes(this.text[this.at]!)
  }

  #operand(): Word {
    if (this.#hasWord()) return this.word()
    const bracket = this.expect(/[<>]\(/y)
    const body = this.enclosed()
    if (bracket === '<(') return [{ kind: 'output file', body, isQuoted: true }]
    // `>(…)` reads unknown text, and what is written to it is lost.
    const target: Word = [{ kind: 'other', isQuoted: true }]
    const redirections = [{ descriptor: 0, operator: '<<<', target }]
    const reader: Node = { kind: 'redirected', body, redirections, line: body.line }
    return [{ kind: 'output', body: reader, isQuoted: true }, ...target]
  }

  #redirection(all: Redirection[]): boolean {
    this.#skipBlanks()
    const written = this.take(/\d{0,3}(?:<<[<-]?|[<>]&|<>|>>|>\||[<>](?!\())|&>>?/y)
    if (written === undefined) return false
    const operator = written.replace(/^\d+/, '')
    const usual = operator.startsWith('<') ? 0 : 1
    const descriptor = operator === written ? usual : Number.parseInt(written, 10)
    const to = { descriptor, operator, target: this.#operand() }
    if (/^<<-?$/.test(operator)) this.#documents.push({ to, mark: to.target })
    all.push(to)
    return true
  }

  #simple(): Node {
    const line = this.line
    const assignments: Assignment[] = []
    const declared: Assignment[] = []
    const redirections: Redirection[] = []
    const words: Word[] = []
    const start = this.at
    for (;;) {
      if (this.#redirection(redirections)) continue
      if (!this.#hasWord() && !this.peek(/[<>]\(/y)) break
      const mayAssign = words.length === 0 || DECLARES.test(literalOf(words[0]) ?? '')
      if (mayAssign && this.peek(/[A-Za-z_]\w*(?:\[[^\]\n]*\]{1,2}\}?"?\]?)?\+?=/y)) {
        ;(words.length === 0 ? assignments : declared).push(this.#assignment())
      } else words.push(...braceWords(this.#operand()))
    }
    if (this.at === start) throw new OutsideGrammar('this syntax', line)
    return { kind: 'command', assignments, words, declared, redirections, line }
  }

  #assignment(): Assignment {
    const name = this.expect(/\w+/y)
    const index = this.take('[') ? this.word(']') : undefined
    const isAppend = this.expect(/\]?\+?=/y).includes('+')
    if (!this.take('(')) return { name, index, isAppend, value: this.word() }
    const elements: { key?: Word; value: Word }[] = []
    while (this.#skipLines() && !this.peek(/\)/y)) {
      if (this.take(/\[(?=[^\]\n]*\]=)/y)) {
        const key = this.word(']')
        this.expect(']=')
        elements.push({ key, value: this.word() })
      } else elements.push(...braceWords(this.#operand()).map((value) => ({ value })))
    }
    this.expect(')')
    return { name, isAppend, value: [], elements }
  }
}
