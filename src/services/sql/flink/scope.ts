import { foldName } from '../engine/quoting.ts'
import type { Name } from '../script/script.ts'
import { fieldOf } from './expressions.ts'
import { flinkName } from './printing.ts'
import type { Type } from './types.ts'
import type { Role, Value } from './value.ts'

export interface Column {
  readonly name: string
  readonly type: Type
  readonly role?: Role | undefined
  /** Whether `*` leaves the column out. */
  readonly isHidden?: boolean
}

/** A table, a view or a query. */
export interface Relation {
  /** The text that stands for the relation in Flink: its name, or its query. */
  readonly sql: string
  /** The columns are undefined if the query was copied without being parsed. */
  readonly columns: readonly Column[] | undefined
  /** Whether later rows can change or delete earlier ones. */
  readonly isUpdating: boolean
}

/** A table or a subquery in a FROM, with its alias. */
export interface Member {
  readonly alias: string
  columns: readonly Column[] | undefined
}

const OTHER_BOUNDS: Partial<Record<Role, Role>> = {
  window_start: 'window_end',
  window_end: 'window_start',
}

export function findByName<Named extends { readonly name: string }>(
  all: readonly Named[] | undefined,
  name: string,
): Named | undefined {
  return all?.find((each) => foldName(each.name) === foldName(name))
}

/** The columns that the expressions of a SELECT can name. */
export class Scope {
  readonly members: Member[] = []
  readonly #outer: Scope | undefined
  readonly #isQualifying: boolean

  constructor(outer: Scope | undefined, hasJoins: boolean) {
    this.#outer = outer
    this.#isQualifying = hasJoins
  }

  get isKnown(): boolean {
    return this.members.every(({ columns }) => columns !== undefined)
  }

  member(alias: string): Member | undefined {
    return this.members.find((each) => foldName(each.alias) === foldName(alias))
  }

  find(path: readonly Name[], isQualified = this.#isQualifying): Value | undefined {
    const [first = '', second] = path.map(({ name }) => name)
    const owner = second === undefined ? undefined : this.member(first)
    const isOwn = findByName(owner?.columns, second ?? '') !== undefined
    const name = isOwn ? (second ?? '') : first
    const member = isOwn ? owner : this.members.find(({ columns }) => findByName(columns, name))
    const column = findByName(member?.columns, name)
    if (member === undefined || column === undefined) return this.#outer?.find(path, true)
    const fields = path.slice(isOwn ? 2 : 1)
    const value = this.valueOf(member, column, isQualified)
    return fields.reduce((row, field) => fieldOf(row, field.name), value)
  }

  valueOf(member: Member, column: Column, isQualified = this.#isQualifying): Value {
    const prefix = isQualified ? `${flinkName(member.alias)}.` : ''
    const plain = ({ name, type, role }: Column) => ({ sql: prefix + flinkName(name), type, role })
    const wanted = column.role && OTHER_BOUNDS[column.role]
    const other = wanted && member.columns?.find(({ role }) => role === wanted)
    return { otherBound: other && plain(other), name: column.name, ...plain(column) }
  }

  /** Returns the columns of these members that have this role. */
  withRole(role: Role, members: readonly Member[] = this.members): Value[] {
    return members.flatMap((member) =>
      (member.columns ?? [])
        .filter((column) => column.role === role)
        .map((column) => this.valueOf(member, column)),
    )
  }
}
