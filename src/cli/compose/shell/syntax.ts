// Builds and searches the syntax trees of just-bash.
import type { CommandNode, SimpleCommandNode, StatementNode, WordNode } from 'just-bash'

export type NodeOf<Type extends CommandNode['type']> = Extract<CommandNode, { type: Type }>

/** Returns the word `"${PARAMETER-}"`. */
export function expansion(parameter: string): WordNode {
  const word: WordNode = { type: 'Word', parts: [] }
  const operation = { type: 'DefaultValue', word, checkEmpty: false } as const
  const parts: WordNode['parts'] = [{ type: 'ParameterExpansion', parameter, operation }]
  return { type: 'Word', parts: [{ type: 'DoubleQuoted', parts }] }
}

/** The word `"$?"`. */
export const STATUS: WordNode = {
  type: 'Word',
  parts: [
    {
      type: 'DoubleQuoted',
      parts: [{ type: 'ParameterExpansion', parameter: '?', operation: null }],
    },
  ],
}

/** Returns a simple command. A text stands for a word in single quotes. */
export function simple(...words: readonly (string | WordNode)[]): SimpleCommandNode {
  const [name = null, ...args] = words.map(
    (value): WordNode =>
      typeof value === 'string'
        ? { type: 'Word', parts: [{ type: 'SingleQuoted', value }] }
        : value,
  )
  return { type: 'SimpleCommand', name, args, assignments: [], redirections: [] }
}

export function statement(...commands: readonly CommandNode[]): StatementNode {
  return {
    type: 'Statement',
    pipelines: commands.map((it) => ({ type: 'Pipeline', commands: [it], negated: false })),
    operators: commands.slice(1).map(() => '&&'),
    background: false,
  }
}

/** Returns `COMMAND && :`, whose failure does not end a script under `set -e`. */
export function harmless(command: CommandNode): StatementNode {
  return statement(command, simple(':'))
}

export function group(...body: StatementNode[]): NodeOf<'Group'> {
  return { type: 'Group', body, redirections: [] }
}

export function branch(
  condition: StatementNode[],
  body: StatementNode[],
  elseBody: StatementNode[],
): NodeOf<'If'> {
  return { type: 'If', clauses: [{ condition, body }], elseBody, redirections: [] }
}

/** Returns a word if it is written without quotes and expansions. */
export function literalOf(word: WordNode | null | undefined): string | undefined {
  const texts = word?.parts.map((part) => {
    if (part.type === 'Literal') return part.value
    return part.type === 'Glob' && part.pattern === '[' ? '[' : undefined
  })
  return texts?.includes(undefined) ? undefined : texts?.join('')
}

/** Yields all objects of a tree, each before those below it. `enters` may leave out the latter. */
export function* nodesIn(tree: unknown, enters = (_: object) => true): Generator<object> {
  if (typeof tree !== 'object' || tree === null) return
  yield tree
  if (!enters(tree)) return
  for (const below of Object.values(tree)) yield* nodesIn(below, enters)
}

/** Returns the text of a field of a node, or an empty one. */
export function fieldOf(node: object, name: string): string {
  const value: unknown = Reflect.get(node, name)
  return typeof value === 'string' ? value : ''
}

export function isCommand(node: object): node is SimpleCommandNode {
  return fieldOf(node, 'type') === 'SimpleCommand'
}

/** Returns the names of the variables that a tree reads, outside of its command substitutions. */
export function variablesIn(tree: unknown): string[] {
  const nodes = nodesIn(tree, (node) => fieldOf(node, 'type') !== 'CommandSubstitution')
  return [...nodes].flatMap((node) => {
    const isOfArithmetic = /^Arith(Variable|SpecialVar)$/.test(fieldOf(node, 'type'))
    const name = fieldOf(node, isOfArithmetic ? 'name' : 'parameter') || fieldOf(node, 'content')
    return /^(\w+|\?)/.exec(name)?.[0] ?? []
  })
}
