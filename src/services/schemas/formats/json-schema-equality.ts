import { decimalText } from './decimal.ts'
import { type Constraint, type Schema, schemasIn } from './json-schema-constraints.ts'
import type { Steps } from './json-schema-steps.ts'

type Part = Schema | Constraint

interface Pair {
  readonly left: Part
  readonly right: Part
  isEqual: boolean
  /** The pairs that are equal only if this one is. */
  readonly outer: Pair[]
}

/**
 * Tells whether two schemas or constraints are the same apart from annotations, also behind their
 * references. What has not changed is compatible, however hard it is to reason about.
 */
export class Equality {
  readonly #steps: Steps
  readonly #pairs = new Map<Part, Map<Part, Pair>>()
  readonly #signatures = new Map<Constraint, number>()
  readonly #numbers = new Map<string, number>()

  constructor(steps: Steps) {
    this.#steps = steps
  }

  /** Returns a number that is equal for constraints that can differ only in their subschemas. */
  signatureOf(constraint: Constraint): number {
    return this.#signatures.getOrInsertComputed(constraint, () => {
      const text =
        constraint.kind === 'unknown'
          ? constraint.text
          : `\n${constraint.kind} ${constraint.about} ${JSON.stringify(factsOf(constraint))}`
      return this.#numbers.getOrInsertComputed(text, () => this.#numbers.size)
    })
  }

  /** Compares two parts. Schemas may be recursive, so a pair is equal until shown to differ. */
  areEqual(left: Part, right: Part): boolean {
    const added: Pair[] = []
    const first = this.#pair(left, right, added)
    const different: Pair[] = []
    for (const pair of added) {
      const isAlike = this.#labelOf(pair.left) === this.#labelOf(pair.right)
      const [lefts, rights] = isAlike ? [partsOf(pair.left), partsOf(pair.right)] : [[], []]
      if (!isAlike || lefts.length !== rights.length) {
        different.push(pair)
        continue
      }
      for (const [index, part] of lefts.entries()) {
        const inner = this.#pair(part, rights[index] ?? part, added)
        if (inner.isEqual) inner.outer.push(pair)
        else different.push(pair)
      }
    }
    for (const pair of different) {
      pair.isEqual = false
      for (const outer of pair.outer.splice(0)) different.push(outer)
    }
    return first.isEqual
  }

  #labelOf(part: Part): number {
    return 'kind' in part ? this.signatureOf(part) : -1
  }

  #pair(left: Part, right: Part, added: Pair[]): Pair {
    this.#steps.take(1)
    return this.#pairs
      .getOrInsertComputed(left, () => new Map())
      .getOrInsertComputed(right, () => {
        const pair = { left, right, isEqual: true, outer: [] }
        this.#steps.take(2)
        if (left !== right) added.push(pair)
        return pair
      })
  }
}

function partsOf(part: Part): readonly Part[] {
  return 'kind' in part ? schemasIn(part) : part.constraints
}

function factsOf(constraint: Constraint): unknown {
  switch (constraint.kind) {
    case 'type':
      return constraint.types
    case 'enum':
      return [...constraint.values.keys()].sort()
    case 'bound':
      return [constraint.isUpper, constraint.isExclusive, decimalText(constraint.limit)]
    case 'multipleOf':
      return decimalText(constraint.divisor)
    case 'pattern':
      return constraint.pattern
    case 'items':
      return constraint.rest === undefined
    case 'contains':
      return [constraint.least, constraint.most, constraint.evaluates]
    case 'required':
      return constraint.names
    case 'properties':
      return [[...constraint.named.keys()], [...constraint.patterns.keys()], !constraint.additional]
    case 'dependency':
      return constraint.name
    case 'not':
      return constraint.except ?? null
    default:
      return null
  }
}
