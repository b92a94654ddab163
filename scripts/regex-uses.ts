/** Finds the regular expressions of a TypeScript file. */
import { createContext, runInContext } from 'node:vm'
import { parse } from '@babel/parser'

export interface RegexUse {
  readonly line: number
  /** The expression as it is written. */
  readonly code: string
  /** Undefined if it depends on more than the constants at the top level of its file. */
  readonly pattern: { readonly source: string; readonly flags: string } | undefined
}

/** The fields of Babel's nodes that are read here. */
interface Node {
  readonly type: string
  readonly start: number
  readonly end: number
  readonly name?: string
  readonly kind?: string
  readonly callee?: Node
  readonly property?: Node
  readonly arguments?: readonly Node[]
  readonly id?: Node
  readonly init?: Node | null
  readonly declaration?: Node | null
  readonly declarations?: readonly Node[]
}

/** They make a regular expression of a string. */
const COMPILING_METHODS = new Set(['match', 'matchAll', 'search'])

export function regexUses(path: string, text: string): RegexUse[] {
  const { program } = parse(text, {
    sourceType: 'module',
    attachComment: false,
    plugins: path.endsWith('.tsx') ? ['typescript', 'jsx'] : ['typescript'],
  })
  const codeOf = ({ start, end }: Node) => text.slice(start, end)
  const nodes = nodesBelow(program).filter(makesRegex)
  if (nodes.length === 0) return []
  const scope = createContext()
  const evaluate = (node: Node) => runInContext(`(${codeOf(node)})`, scope)
  for (const statement of program.body as Node[]) {
    const { kind, declarations = [] } = statement.declaration ?? statement
    for (const { id: { name = '' } = {}, init } of declarations) {
      // Only constants have such names, so no parameter hides one.
      if (kind !== 'const' || !init || !/^[A-Z][A-Z\d_]*$/.test(name)) continue
      Object.defineProperty(scope, name, { get: () => evaluate(init) })
    }
  }
  const patternOf = (node: Node) => {
    try {
      const { source, flags }: RegExp = evaluate(node)
      return typeof source === 'string' ? { source, flags } : undefined
    } catch {
      return undefined
    }
  }
  return nodes.map((node) => ({
    line: text.slice(0, node.start).split('\n').length,
    code: codeOf(node),
    pattern: patternOf(node),
  }))
}

function nodesBelow(value: object, nodes: Node[] = []): Node[] {
  if ('type' in value) nodes.push(value as Node)
  for (const [key, child] of Object.entries(value)) {
    if (key !== 'loc' && typeof child === 'object' && child !== null) nodesBelow(child, nodes)
  }
  return nodes
}

function makesRegex({ type, callee, arguments: [first] = [] }: Node): boolean {
  const name = (callee?.property ?? callee)?.name ?? ''
  const takesText = first?.type === 'StringLiteral' || first?.type === 'TemplateLiteral'
  return type === 'RegExpLiteral' || name === 'RegExp' || (COMPILING_METHODS.has(name) && takesText)
}
