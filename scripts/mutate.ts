// node scripts/mutate.ts [--count N] [--seed N] [--only I,J] PATH… -- COMMAND…
//
// Measures how well tests guard the code. It draws places at random from the source files below the
// paths, breaks one at a time, and runs the command, which must fail. A break that passes needs a
// test, unless it changes no behaviour. The command gets the broken file in OTTLA_MUTATED.
import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { parse } from '@babel/parser'
import { type Node, traverseFast } from '@babel/types'

interface Mutation {
  readonly path: string
  readonly node: Node
  readonly replacement: string
}

const OPPOSITES: Readonly<Record<string, string>> = {
  '===': '!==',
  '!==': '===',
  '<': '>=',
  '<=': '>',
  '>': '<=',
  '>=': '<',
  '&&': '||',
  '||': '&&',
  '+': '-',
  '-': '+',
}

function mutationsOf(path: string): Mutation[] {
  const text = readFileSync(path, 'utf8')
  const textOf = (node: Node) => text.slice(node.start!, node.end!)
  const mutations: Mutation[] = []
  const add = (node: Node, replacement: string) => mutations.push({ path, node, replacement })
  traverseFast(parse(text, { sourceType: 'module', plugins: ['typescript'] }), (node) => {
    if (node.type === 'IfStatement' || node.type === 'ConditionalExpression') {
      add(node.test, `!(${textOf(node.test)})`)
    } else if (node.type === 'ExpressionStatement' && !textOf(node).startsWith('super(')) {
      add(node, ';')
    } else if (node.type === 'BinaryExpression' || node.type === 'LogicalExpression') {
      const opposite = OPPOSITES[node.operator]
      if (opposite) add(node, `((${textOf(node.left)}) ${opposite} (${textOf(node.right)}))`)
    }
  })
  return mutations
}

function isCaught({ path, node, replacement }: Mutation, command: readonly string[]): boolean {
  const text = readFileSync(path, 'utf8')
  writeFileSync(path, text.slice(0, node.start!) + replacement + text.slice(node.end!))
  try {
    const env = { ...process.env, OTTLA_MUTATED: path }
    const { status, signal, error } = spawnSync(command[0]!, command.slice(1), { env })
    if (error !== undefined || signal === 'SIGINT') throw error ?? new Error('interrupted')
    return status !== 0
  } finally {
    writeFileSync(path, text)
  }
}

const separator = process.argv.indexOf('--')
if (separator < 0) throw new Error('usage: mutate.ts [options] PATH… -- COMMAND…')
const command = process.argv.slice(separator + 1)
const { values, positionals } = parseArgs({
  args: process.argv.slice(2, separator),
  allowPositionals: true,
  options: {
    count: { type: 'string', default: '40' },
    seed: { type: 'string', default: '1' },
    only: { type: 'string' },
  },
})
// Ctrl-C ends the command, and this process then restores the file.
process.on('SIGINT', () => process.exit(130))

const rankOf = ({ path, node, replacement }: Mutation) =>
  createHash('sha1').update(`${values.seed} ${path} ${node.start} ${replacement}`).digest('hex')
const drawn = execFileSync('git', ['ls-files', ...positionals], { encoding: 'utf8' })
  .split('\n')
  .filter((path) => path.endsWith('.ts'))
  .flatMap(mutationsOf)
  .map((mutation) => ({ mutation, rank: rankOf(mutation) }))
  .sort((a, b) => a.rank.localeCompare(b.rank))
  .slice(0, Number(values.count))
  .map(({ mutation }, index) => ({ mutation, number: index + 1 }))
  .filter(({ number }) => values.only?.split(',').includes(String(number)) ?? true)

let caught = 0
for (const { mutation, number } of drawn) {
  const verdict = isCaught(mutation, command)
  if (verdict) caught++
  const { path, node, replacement } = mutation
  const change = replacement === ';' ? 'statement removed' : replacement.replaceAll(/\s+/g, ' ')
  console.log(
    `${number} ${verdict ? 'caught' : 'PASSED'} ${path}:${node.loc!.start.line} ${change}`,
  )
}
console.log(`${caught} of ${drawn.length} caught`)
