import { quoteName } from '../../engine/quoting.ts'
import type { PlannedOperator } from '../plan/reads.ts'
import { RECORD } from '../plan/relation.ts'
import type { Workspace } from '../workspace.ts'
import type { Compiled } from './compile.ts'
import { OUTPUT_FIELDS } from './rows.ts'

/** The DuckDB table of an operator's output. A query reads it through a view per input table. */
export class OutputTable {
  readonly #workspace: Workspace
  readonly #name: string
  readonly #insert: string
  readonly #create: string

  constructor(
    workspace: Workspace,
    { name, results }: PlannedOperator,
    { items, resultTypes = [] }: Compiled,
  ) {
    const types: string[] = []
    const stored = (type: string) => `c${types.push(type)}`
    const record = OUTPUT_FIELDS.map((field) => `"${field}" := ${stored('DOUBLE')}`)
    const [first = [], ...others] = items.map((columns) =>
      columns.map(({ name, type, sql }) => `${sql ? stored(type) : 'NULL'} AS ${quoteName(name)}`),
    )
    const own = resultTypes.map((type, at) => `${stored(type)} AS ${results[at]}`)
    const views = [
      [
        ...first,
        ...own,
        `struct_pack("index" := ${name}.rowid::DOUBLE, ${record.join(', ')}) AS ${RECORD}`,
      ],
      ...others,
    ]
    this.#workspace = workspace
    this.#name = name
    this.#create = `CREATE TABLE ${name} (${types.map((type, at) => `c${at + 1} ${type}`).join(', ')});
      ${views.map((columns, at) => `CREATE VIEW ${name}_${at} AS SELECT ${columns.join(', ')} FROM ${name};`).join('')}`
    // The CASE keeps DuckDB from splitting the text while it plans, which is much slower.
    this.#insert = `INSERT INTO ${name} SELECT ${types.map((_, at) => `cells[${at + 1}]`).join(', ')} FROM (
      SELECT from_json(unnest(string_split(decode(CASE WHEN one = 0 THEN $1::BLOB END), chr(10))), '["VARCHAR"]') AS cells
      FROM range(1) AS ones(one))`
  }

  async create(): Promise<void> {
    await this.#workspace.run(this.#create)
  }

  /** Makes the views show `rows`, which come from `Output.take`, while `read` runs. */
  async show(rows: Buffer, read: () => Promise<void>): Promise<void> {
    await this.#workspace.runWith(this.#insert, [rows])
    await read()
    await this.#workspace.run(`TRUNCATE ${this.#name}`)
  }
}
