/** The statements that create a random table, and change its rows and its columns. */
import type { SeededRandom } from '../../test/sim/seeded-random.ts'
import { arrayOf, KEY_TYPES, SQL_TYPES, type SqlType } from './sql-types.ts'

export interface RandomColumn {
  /** No other column of any table has it. */
  name: string
  type: SqlType
  /** Empty if the server computes it. */
  values: readonly string[]
  /** Whether events cannot carry all that has happened to it. Else it must end equal. */
  mayDiffer: boolean
}

const TEXT: SqlType = { name: 'text', values: ["'007'", "'8'"] }
const INTEGER: SqlType = { name: 'integer', values: ['1', '2'] }
const ADDABLE = SQL_TYPES.filter(({ needsOwnColumn }) => !needsOwnColumn)

export class RandomTable {
  readonly name: string
  readonly keyType: string
  readonly columns: RandomColumn[] = [
    { name: 'edits', type: INTEGER, values: [], mayDiffer: false },
  ]
  /** The columns that got another type, by the names that they had then. */
  readonly retyped: string[] = []
  readonly #random: SeededRandom
  readonly #hasSchemas: boolean
  readonly #keyOf: (n: number) => string
  readonly #keys: string[] = []
  readonly #added: RandomColumn[] = []
  /** Whether events lack a column of the copy. One that is added then looks like a renamed one. */
  #hasLostColumn = false
  #count = 0

  constructor(name: string, random: SeededRandom, hasSchemas: boolean) {
    this.name = name
    this.#random = random
    this.#hasSchemas = hasSchemas
    const [keyType, keyOf] = random.pick(Object.entries(KEY_TYPES))
    this.keyType = keyType
    this.#keyOf = keyOf
  }

  create(types: readonly SqlType[]): string[] {
    return [
      `create table ${this.name} (id ${this.keyType} primary key, edits int not null default 0)`,
      ...types.map((type) => this.#add(type, false)),
      ...(this.#random.oneIn(4) ? [this.#alter('replica identity full')] : []),
      ...(this.#random.oneIn(4) ? [this.#addGenerated()] : []),
      ...[1, 2, 3].map(() => this.insert()),
    ]
  }

  insert(): string {
    const key = this.#keyOf(++this.#count)
    this.#keys.push(key)
    const given = this.columns.filter(({ values }) => values.length > 0)
    const values = given.map((column) => this.#random.pick(column.values))
    return `insert into ${this.name} (${['id', ...given.map(({ name }) => name)]})
      values (${[key, ...values]})`
  }

  change(): string {
    const random = this.#random
    if (random.oneIn(8)) return this.#changeColumns()
    if (random.oneIn(3) || this.#keys.length < 3) return this.insert()
    const at = random.below(this.#keys.length)
    const where = `where id = ${this.#keys[at]}`
    if (random.oneIn(8)) {
      this.#keys.splice(at, 1)
      return `delete from ${this.name} ${where}`
    }
    if (random.oneIn(5)) this.#keys[at] = this.#keyOf(++this.#count)
    const assignments = this.columns
      .filter(({ values }) => values.length > 0 && random.oneIn(4))
      .map(({ name, values }) => `, ${name} = ${random.pick(values)}`)
    return `update ${this.name} set id = ${this.#keys[at]}, edits = edits + 1
      ${assignments.join('')} ${where}`
  }

  #changeColumns(): string {
    const random = this.#random
    const column = random.pick(this.columns)
    if (random.oneIn(2) || column.values.length === 0) {
      this.#hasLostColumn ||= this.columns.at(-1)?.type.isUnknown === true
      const statement = this.#add(random.pick(ADDABLE), !this.#hasSchemas || this.#hasLostColumn)
      this.#added.push(this.columns.at(-1)!)
      return statement
    }
    // The source reads the catalog later, when a rewrite may have erased the initial values.
    for (const added of this.#added) added.mayDiffer = true
    const { name, type } = column
    const changes = [
      () => this.#addGenerated(),
      () => this.#addComputed('serial'),
      () => this.#alter(`alter ${name} set default ${random.pick(type.values)}::${type.name}`),
      () => {
        column.values = [...column.values, 'null']
        return this.#alter(`alter ${name} drop not null, alter ${name} drop default`)
      },
      () => {
        this.#hasLostColumn = true
        this.columns.splice(this.columns.indexOf(column), 1)
        return this.#alter(`drop ${name}`)
      },
      () => {
        this.#hasLostColumn = true
        Object.assign(column, { name: this.#newName(), mayDiffer: true })
        return this.#alter(`rename ${name} to ${column.name}`)
      },
      () => {
        this.retyped.push(name)
        Object.assign(column, { type: TEXT, values: TEXT.values, mayDiffer: true })
        return this.#alter(`alter ${name} drop default, alter ${name} type text using '9'`)
      },
    ]
    return random.pick(changes)()
  }

  #add(base: SqlType, mayDiffer: boolean): string {
    const random = this.#random
    const name = this.#newName()
    const type = random.oneIn(3) ? arrayOf(base) : base
    const isDomain = random.oneIn(5)
    const lossy = random.oneIn(4) ? (type.lossy ?? []) : []
    const cast = (value: string) => `(${value})::${type.name}`
    const given = random.pick([undefined, type.call, random.pick(type.values)])
    const isRequired = given !== undefined && lossy.length === 0 && random.oneIn(3)
    const large = type.large ? [type.large, type.large] : []
    const values = [...type.values, ...lossy, ...large].map(cast)
    this.columns.push({
      name,
      type,
      values: [...values, 'default', ...(isRequired ? [] : ['null', 'null'])],
      mayDiffer: mayDiffer || lossy.length > 0 || type.isUnknown === true,
    })
    const rules = `${given ? `default ${cast(given)}` : ''} ${isRequired ? 'not null' : ''}`
    return [
      ...(isDomain ? [`create domain of_${name} as ${type.name}`] : []),
      this.#alter(`add ${name} ${isDomain ? `of_${name}` : type.name} ${rules}`),
      ...(type.large ? [this.#alter(`alter ${name} set storage external`)] : []),
    ].join(';')
  }

  /** PostgreSQL 18 refuses updates if the replica identity has a column that is not published. */
  #addGenerated(): string {
    this.#hasLostColumn = true
    const added = this.#addComputed('integer generated always as (edits + 1) stored')
    return `${added}, replica identity default`
  }

  #addComputed(definition: string): string {
    const name = this.#newName()
    this.columns.push({ name, type: INTEGER, values: [], mayDiffer: true })
    return this.#alter(`add ${name} ${definition}`)
  }

  #alter(action: string): string {
    return `alter table ${this.name} ${action}`
  }

  #newName(): string {
    return `${this.name}_c${++this.#count}`
  }
}
