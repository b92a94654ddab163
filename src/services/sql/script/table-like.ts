import { foldName } from '../engine/quoting.ts'
import type { Column, Declaration, Table } from './script.ts'
import type { TokenReader } from './token-reader.ts'

const STRATEGIES = ['including', 'excluding', 'overwriting'] as const
const OVERWRITABLE = ['generated', 'metadata', 'options', 'watermarks'] as const
const PARTS = [...OVERWRITABLE, 'all', 'constraints', 'distribution', 'partitions'] as const

type Strategy = (typeof STRATEGIES)[number]
type Part = (typeof PARTS)[number]

/** Reads what follows LIKE, and adds the parts of that table to `own`. Throws `SqlError`. */
export function readLike(
  reader: TokenReader,
  own: Declaration,
  tables: readonly Table[],
): Declaration {
  const { name, at } = reader.name('the name of a table')
  const base = tables.find((table) => foldName(table.name) === foldName(name))
  if (base === undefined) {
    throw reader.sql.errorAt(at, `LIKE needs an earlier CREATE TABLE with the columns of ${name}`)
  }
  const strategyOf = readStrategies(reader)
  const merged = <Item extends { readonly at: number }>(
    inherited: readonly Item[],
    added: readonly Item[],
    partOf: (item: Item) => Part | undefined,
    describe: (item: Item) => string,
  ) => {
    const kept = inherited.filter((item) => strategyOf(partOf(item)) !== 'excluding')
    const items = new Map(kept.map((item) => [describe(item), item]))
    for (const item of added) {
      const [part, other] = [partOf(item), items.get(describe(item))]
      if (other !== undefined && (partOf(other) !== part || strategyOf(part) !== 'overwriting')) {
        throw reader.sql.errorAt(item.at, `${name} has ${describe(item)} already`)
      }
      items.set(describe(item), item)
    }
    return [...items.values()]
  }
  const watermarksOf = ({ watermark }: Table | Declaration) => (watermark ? [watermark] : [])
  const key = strategyOf('constraints') === 'excluding' ? [] : base.primaryKey
  if (key.length > 0 && own.primaryKey[0] !== undefined) {
    throw reader.sql.errorAt(own.primaryKey[0].at, `${name} has a PRIMARY KEY already`)
  }
  return {
    ...own,
    columns: merged(base.columns, own.columns, partOfColumn, (each) => `a column ${each.name}`),
    watermark: merged(
      watermarksOf(base),
      watermarksOf(own),
      () => 'watermarks',
      () => 'a WATERMARK',
    )[0],
    primaryKey: [...key.map((column) => ({ name: column, at })), ...own.primaryKey],
    options: merged(
      base.options,
      own.options,
      () => 'options',
      (each) => `the option '${each.key}'`,
    ),
  }
}

/** Returns the part of LIKE that covers a column. A physical one has none, and is always copied. */
function partOfColumn({ kind }: Column): Part | undefined {
  return kind === 'computed' ? 'generated' : kind === 'metadata' ? kind : undefined
}

function readStrategies(reader: TokenReader): (part: Part | undefined) => Strategy {
  const given = new Map<Part, Strategy>()
  const oneOf = <Word extends string>(words: readonly Word[]) => {
    const word = words.find((each) => reader.takes(each))
    if (word === undefined) throw reader.expected(`one of ${words.join(', ').toUpperCase()}`)
    return word
  }
  const hasList = reader.takes('(')
  while (hasList && !reader.takes(')')) {
    const strategy = oneOf(STRATEGIES)
    given.set(oneOf<Part>(strategy === 'overwriting' ? OVERWRITABLE : PARTS), strategy)
  }
  return (part) =>
    (part && (given.get(part) ?? given.get('all'))) ??
    (part === 'options' ? 'overwriting' : 'including')
}
