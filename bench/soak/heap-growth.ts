// node bench/soak/heap-growth.ts FIRST.heapsnapshot … LAST.heapsnapshot
//
// Compares heap snapshots of one process. It prints the kilobytes of each type of V8's objects, and
// then those of the places that have grown most. A place is the end of the shortest path of
// references to an object. Warm-up shows as `code` that levels off, and a leak as a place that gains
// the same from each snapshot to the next.
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'

interface Snapshot {
  readonly snapshot: {
    readonly meta: Record<'node_fields' | 'edge_fields', string[]> &
      Record<'node_types' | 'edge_types', [string[]]>
  }
  readonly nodes: readonly number[]
  readonly edges: readonly number[]
  readonly strings: readonly string[]
}

type Sizes = Map<string, number>

const SHOWN_ROWS = 15
const PATH_LENGTH = 3

function sizesIn(file: string): Record<'type' | 'place', Sizes> {
  const { snapshot, nodes, edges, strings }: Snapshot = JSON.parse(readFileSync(file, 'utf8'))
  const { node_fields, node_types, edge_fields, edge_types } = snapshot.meta
  const ofNode = (node: number, field: string) => nodes[node + node_fields.indexOf(field)]!
  const ofEdge = (edge: number, field: string) => edges[edge + edge_fields.indexOf(field)]!
  const firstEdges = new Map<number, number>()
  for (let node = 0, edge = 0; node <= nodes.length; node += node_fields.length) {
    firstEdges.set(node, edge)
    edge += ofNode(node, 'edge_count') * edge_fields.length
  }
  const sizes = { type: new Map<string, number>(), place: new Map<string, number>() }
  // The loop also visits what it adds, which makes a breadth-first search from the root.
  const paths = new Map<number, readonly string[]>([[0, []]])
  for (const [node, path] of paths) {
    const add = (to: Sizes, name: string) =>
      to.set(name, (to.get(name) ?? 0) + ofNode(node, 'self_size'))
    const type = node_types[0][ofNode(node, 'type')]!
    add(sizes.type, type)
    // Native memory, such as that of buffers, is outside the heap.
    if (type !== 'code' && type !== 'native') add(sizes.place, path.join('.'))
    const end = firstEdges.get(node + node_fields.length)!
    for (let edge = firstEdges.get(node)!; edge < end; edge += edge_fields.length) {
      const [kind, target] = [edge_types[0][ofEdge(edge, 'type')], ofEdge(edge, 'to_node')]
      if (kind === 'weak' || paths.has(target)) continue
      const isNamed = kind === 'property' || kind === 'context'
      const name = strings[ofEdge(edge, 'name_or_index')]!
      paths.set(target, isNamed ? [...path, name].slice(-PATH_LENGTH) : path)
    }
  }
  return sizes
}

const files = process.argv.slice(2)
if (files.length < 2) throw new RangeError('name at least two heap snapshots, the oldest first')
const all = files.map(sizesIn)
console.log(`KiB in ${files.map((file) => basename(file, '.heapsnapshot')).join(', ')}`)
for (const by of ['type', 'place'] as const) {
  const rows = [...all.at(-1)![by].keys()].map((name) => {
    const sizes = all.map((each) => Math.round((each[by].get(name) ?? 0) / 1024))
    return { name, sizes, growth: sizes.at(-1)! - sizes[0]! }
  })
  console.log(`\nby ${by}`)
  for (const { name, sizes } of rows.sort((a, b) => b.growth - a.growth).slice(0, SHOWN_ROWS)) {
    console.log(`${sizes.map((size) => `${size}`.padStart(8)).join('')}  ${name || '(roots)'}`)
  }
}
