/** The statements that alter one table at random. Its columns share few names, and so reuse them. */
import type { SeededRandom } from '../../test/sim/seeded-random.ts'

export interface AlteredColumn {
  name: string
  readonly isText: boolean
  /** True if the config has hidden the column from the start. Its values have the word SECRET. */
  readonly isSecret: boolean
  /** True if no statement has altered the column or renamed its table, so no warning may name it. */
  isUntouched: boolean
}

const TEXT_NAMES = ['a', 'b', 'c', 'd', 'masked', 'hashed', 'cut', 'excluded']
const NUMBER_NAMES = ['k', 'l', 'm', 'n']
const SECRET_NAMES = TEXT_NAMES.slice(4)

export class AlteredTable {
  name = 't'
  readonly columns: AlteredColumn[] = [
    'a',
    'masked',
    'k',
    'hashed',
    'b',
    'cut',
    'excluded',
    'l',
  ].map((name) => ({
    name,
    isText: TEXT_NAMES.includes(name),
    isSecret: SECRET_NAMES.includes(name),
    isUntouched: true,
  }))
  readonly #random: SeededRandom
  #key = 'id'
  #count = 0

  constructor(random: SeededRandom) {
    this.#random = random
  }

  create(): string {
    const columns = this.columns.map(({ name, isText }) => `${name} ${isText ? 'text' : 'int'}`)
    return `create table t (id int constraint key primary key, code int not null, ${columns});
      ${[1, 2, 3].map(() => this.insert()).join(';')}`
  }

  insert(): string {
    const id = ++this.#count
    const values = this.columns.map((column) => this.#valueOf(column))
    return `insert into ${this.name} (${['id', 'code', ...this.columns.map(({ name }) => name)]})
      values (${[id, -id, ...values]})`
  }

  changeRows(): string {
    const random = this.#random
    const where = `where code = -${random.between(1, this.#count)}`
    if (random.oneIn(2)) return this.insert()
    if (random.oneIn(3)) return `delete from ${this.name} ${where}`
    const column = random.pick(this.columns)
    return `update ${this.name} set ${column.name} = ${this.#valueOf(column)} ${where}`
  }

  alter(): string {
    const random = this.#random
    if (random.oneIn(8)) return this.#alterTable()
    if (random.oneIn(4) || this.columns.length < 4) return this.#add(random.oneIn(2))
    const column = random.pick(this.columns)
    const { name, isText } = column
    const type = isText ? random.pick(['text', 'varchar(99)']) : random.pick(['int', 'bigint'])
    column.isUntouched = false
    const drop = () => {
      this.columns.splice(this.columns.indexOf(column), 1)
      return this.#alter(`drop ${name}`)
    }
    const rename = () => this.#rename(column, this.#freeName(isText))
    return random.pick([
      drop,
      () => `${drop()}; ${this.#add(isText, name)}`,
      rename,
      () => this.#alter(`alter ${name} set default '5'`),
      () => [rename(), this.insert(), this.#rename(column, name)].join(';'),
      () => this.#alter(`alter ${name} type ${type}`),
      () => this.#alter(`alter ${name} type ${type} using ${name} ${isText ? `|| '+'` : '+ 1'}`),
    ])()
  }

  #alterTable(): string {
    const change = this.#random.pick([
      () => `cluster ${this.name} using key`,
      () => this.#alter('alter id type int using id + 1000'),
      () => {
        this.#key = this.#key === 'id' ? 'code' : 'id'
        return this.#alter(`drop constraint key, add constraint key primary key (${this.#key})`)
      },
      () => {
        for (const column of this.columns) column.isUntouched = false
        const statement = this.#alter(`rename to ${this.name === 't' ? 'u' : 't'}`)
        this.name = this.name === 't' ? 'u' : 't'
        return statement
      },
    ])
    return change()
  }

  #add(isText: boolean, name = this.#freeName(isText)): string {
    this.columns.push({ name, isText, isSecret: false, isUntouched: false })
    const given = this.#random.pick(['null', "'7'", "'7'", '(1000 * random())::int'])
    return this.#alter(`add ${name} ${isText ? 'text' : 'int'} default ${given}`)
  }

  #rename(column: AlteredColumn, name: string): string {
    const statement = this.#alter(`rename ${column.name} to ${name}`)
    column.name = name
    return statement
  }

  #freeName(isText: boolean): string {
    const free = (isText ? TEXT_NAMES : NUMBER_NAMES).filter(
      (name) => !this.columns.some((column) => column.name === name),
    )
    return free.length > 0 ? this.#random.pick(free) : `x${++this.#count}`
  }

  #valueOf({ isSecret }: AlteredColumn): string {
    return isSecret ? `'a SECRET'` : this.#random.pick(['null', `'${this.#random.below(1000)}'`])
  }

  #alter(action: string): string {
    return `alter table ${this.name} ${action}`
  }
}
