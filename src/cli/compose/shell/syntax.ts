// The forms of the grammar. A script is followed only as far as it consists of these.

export interface Parameter {
  readonly kind: 'parameter'
  /** `#` for a length, `!` for keys or for the variable that this one names. */
  readonly prefix: string
  readonly name: string
  readonly index?: Word | undefined
  /** What follows the name, such as `:-` or `##`. */
  readonly operator: string
  readonly operands: readonly Word[]
}

export type Part = { readonly isQuoted: boolean } & (
  | { readonly kind: 'text'; readonly text: string }
  | Parameter
  | { readonly kind: 'output' | 'output file'; readonly body: Node }
  | { readonly kind: 'arithmetic'; readonly text: Word }
  /** An expansion outside the grammar, whose value is unknown. */
  | { readonly kind: 'other' }
)
export type Word = readonly Part[]

export interface Assignment {
  readonly name: string
  readonly index?: Word | undefined
  readonly isAppend: boolean
  readonly value: Word
  /** The elements of `NAME=(…)`. */
  readonly elements?: readonly { readonly key?: Word | undefined; readonly value: Word }[]
}

export interface Redirection {
  readonly descriptor: number
  readonly operator: string
  /** For a here-document, this is its text. */
  target: Word
}

export type Node = { readonly line: number } & (
  | {
      readonly kind: 'command'
      readonly assignments: readonly Assignment[]
      readonly words: readonly Word[]
      /** The assignments after `local`, `export` and the like. */
      readonly declared: readonly Assignment[]
      readonly redirections: readonly Redirection[]
    }
  | { readonly kind: 'list' | 'pipe'; readonly items: readonly Node[] }
  | { readonly kind: '&&' | '||'; readonly left: Node; readonly right: Node }
  | { readonly kind: '!' | '&' | 'subshell' | '[['; readonly body: Node }
  | { readonly kind: 'redirected'; readonly body: Node; readonly redirections: Redirection[] }
  | { readonly kind: 'if'; readonly test: Node; readonly body: Node; readonly otherwise: Node }
  | { readonly kind: 'while'; readonly test: Node; readonly body: Node; readonly step?: Node }
  | { readonly kind: 'for'; readonly name: string; readonly words: Word[]; readonly body: Node }
  | { readonly kind: 'case'; readonly word: Word; readonly items: readonly CaseItem[] }
  | { readonly kind: 'function'; readonly name: string; readonly body: Node }
  | { readonly kind: 'arithmetic'; readonly text: Word }
  /** One comparison within `[[ … ]]`. */
  | { readonly kind: 'comparison'; readonly words: readonly Word[] }
)
export type NodeOf<Kind extends Node['kind']> = Node & { readonly kind: Kind }

export interface CaseItem {
  readonly patterns: readonly Word[]
  readonly body: Node
}

/** A use of the shell or of a tool that the grammar does not have. */
export class OutsideGrammar extends Error {
  readonly line: number | undefined

  constructor(what = 'this', line?: number) {
    super(`${what} is outside the grammar that Ottla follows`)
    this.line = line
  }
}

/** Returns the text of a word that has neither quotes nor expansions. */
export function literalOf([part, ...others]: Word = []): string | undefined {
  return part?.kind === 'text' && !part.isQuoted && others.length === 0 ? part.text : undefined
}
