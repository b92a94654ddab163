import { hashable } from '../../../base/name-map.ts'
import { slashesIn } from '../model/topics.ts'
import { firstWhere } from './first-where.ts'

interface Node<Value> {
  readonly parent: Node<Value> | undefined
  readonly level: string
  children: Map<string, Node<Value>> | undefined
  /** The children sorted by their levels. They are sorted when a wildcard first needs them. */
  sorted?: Node<Value>[] | undefined
  value: Value | undefined
}

const LEVEL_BYTES = 128

/** Estimates the memory of a topic or filter that shares few levels with others. */
export function pathBytes(path: string): number {
  const levels = slashesIn(path) + 1
  // Beyond the usual depth, each level is likely to have a map of its own.
  return 2 * path.length + LEVEL_BYTES * (levels + 2 * Math.max(0, levels - 8))
}

/** True if `topic` sorts before `other`, compared level by level. */
export function isBefore(topic: string, other: string): boolean {
  return topic.replaceAll('/', '\0') < other.replaceAll('/', '\0')
}

function indexAfter(sorted: readonly Node<unknown>[], level: string): number {
  return firstWhere(sorted, (each) => each.level > level)
}

function* inOrder<Value>(node: Node<Value>): Generator<Node<Value>, void> {
  node.sorted ??= [...(node.children?.values() ?? [])].sort((a, b) => (a.level < b.level ? -1 : 1))
  const { sorted } = node
  for (let at = 0, child = sorted[0]; child !== undefined; child = sorted[at]) {
    yield child
    at = sorted[at] === child ? at + 1 : indexAfter(sorted, child.level)
  }
}

/** Values by filter or by topic. Nothing is recursive: a path may have thousands of levels. */
export class TopicTree<Value> {
  readonly #root: Node<Value> = {
    parent: undefined,
    level: '',
    children: undefined,
    value: undefined,
  }

  get(path: string): Value | undefined {
    return this.#find(path)?.value
  }

  set(path: string, value: Value): void {
    let node = this.#root
    for (const level of path.split('/')) {
      node.children ??= new Map()
      let child = node.children.get(hashable(level))
      if (child === undefined) {
        child = { parent: node, level, children: undefined, value: undefined }
        node.children.set(hashable(level), child)
        node.sorted?.splice(indexAfter(node.sorted, level), 0, child)
      }
      node = child
    }
    node.value = value
  }

  delete(path: string): void {
    let node = this.#find(path)
    if (node !== undefined) node.value = undefined
    while (node?.parent && node.value === undefined && node.children === undefined) {
      const { parent, level } = node
      parent.children?.delete(hashable(level))
      parent.sorted?.splice(indexAfter(parent.sorted, level) - 1, 1)
      if (parent.children?.size === 0) parent.children = undefined
      node = parent
    }
  }

  /** In a tree of filters, returns the values of those that match. The others cost nothing. */
  matching(topic: string): Value[] {
    const found: Value[] = []
    const nodes = [this.#root]
    let first = 0
    for (let start = 0; start <= topic.length && first < nodes.length;) {
      const slash = topic.indexOf('/', start)
      const end = slash < 0 ? topic.length : slash
      const level = hashable(topic.slice(start, end))
      const takesWildcards = start > 0 || topic[0] !== '$'
      for (const last = nodes.length; first < last; first++) {
        const children = nodes[first]?.children
        if (children === undefined) continue
        const exact = children.get(level)
        if (exact !== undefined) nodes.push(exact)
        if (!takesWildcards) continue
        const any = children.get('+')
        if (any !== undefined) nodes.push(any)
        const rest = children.get('#')?.value
        if (rest !== undefined) found.push(rest)
      }
      start = end + 1
    }
    for (; first < nodes.length; first++) {
      const node = nodes[first]
      if (node?.value !== undefined) found.push(node.value)
      const rest = node?.children?.get('#')?.value
      if (rest !== undefined) found.push(rest)
    }
    return found
  }

  /**
   * In a tree of topics, yields the values of those that match, in the order of `isBefore`. A step
   * without a value yields undefined, so that the caller can pause anywhere. The tree may change
   * meanwhile.
   */
  *within(filter: string): Generator<Value | undefined, void> {
    const levels = filter.split('/')
    const last = levels.length - 1
    const wantedAt = (depth: number) => levels[depth] ?? (levels[last] === '#' ? '#' : undefined)
    const stack: Iterator<Node<Value>>[] = [[this.#root].values()]
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      const next = top.next()
      if (next.done) {
        stack.pop()
        continue
      }
      const { level, value, children } = next.value
      const depth = stack.length - 1
      if (depth === 1 && level[0] === '$' && level !== levels[0]) continue
      const wanted = wantedAt(depth)
      yield wanted === undefined || wanted === '#' ? value : undefined
      if (wanted === undefined || children === undefined) continue
      const exact = children.get(hashable(wanted))
      if (wanted === '+' || wanted === '#') stack.push(inOrder(next.value))
      else if (exact !== undefined) stack.push([exact].values())
    }
  }

  #find(path: string): Node<Value> | undefined {
    let node: Node<Value> | undefined = this.#root
    for (const level of path.split('/')) node = node?.children?.get(hashable(level))
    return node
  }
}
