/** A batch that the sink takes one record at a time ends as one that it takes whole. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { type Checks, change, envelope, type Given, TOAST, UPSERT } from './harness.ts'

const PIECES = [...'a ,"\\{}\'\t\n\x7f\x80éÿĢŜ€😀\ufffd', 'NULL', '\\N', '","', 'x'.repeat(31)]

/** The JSON of values for each column. The sink or the server refuses those of `bad`. */
const COLUMNS = {
  big: { good: ['9223372036854775807', '-9007199254740993', '0'], bad: ['9223372036854775808'] },
  price: { good: ['1.10', '-12345678901234567890.12', '"0.5"', '1e3'], bad: ['0.001'] },
  at: { good: ['"2024-02-29T23:59:59.999999+05:30"', '"infinity"'], bad: ['"2023-02-29"'] },
  list: { good: ['[]', '["NULL",null,"\\"\\\\,{}",""]', '[["é"],["😀"]]'], bad: ['["\\u0000"]'] },
  doc: { good: ['{"a":[1.10,"\\\\\\""]}', '[18446744073709551616]'], bad: ['{"a":"\\u0000"}'] },
  note: { good: ['""', '"NULL"', '"é"'], bad: ['"\\u0000"', '"\\ud800"', `"${TOAST}"`] },
}
const TABLE = `create table t (id int primary key, big bigint, price numeric(22, 2), at timestamptz,
  list text[], doc jsonb, note text default 'missing')`

function randomText(random: SeededRandom): string {
  return Array.from({ length: random.below(6) }, () => random.pick(PIECES)).join('')
}

function randomRecord(random: SeededRandom, mayBeBad: boolean): Given {
  const id = random.below(300)
  if (random.oneIn(10)) return change('d', { id })
  if (random.oneIn(20)) return { key: { id }, value: null }
  if (random.oneIn(20)) return { value: envelope('t', null) }
  const members = Object.entries(COLUMNS).flatMap(([name, { good, bad }]) => {
    if (random.oneIn(12)) return random.oneIn(2) ? [] : `"${name}":null`
    if (mayBeBad && random.oneIn(300)) return `"${name}":${random.pick(bad)}`
    const isText = name === 'note' && !random.oneIn(4)
    return `"${name}":${isText ? JSON.stringify(randomText(random)) : random.pick(good)}`
  })
  return { key: { id }, value: `{${[`"id":${id}`, ...members]}}` }
}

export const draftChecks: Checks = {
  async 'drafts and whole batches give the same rows, dead letters and counts'(scene) {
    await scene.run(TABLE)
    for (const mode of ['upsert', 'insert', 'update']) {
      const outcomes = []
      for (const usesDrafts of [true, false]) {
        await scene.run('truncate t; insert into t (id) select generate_series(0, 299, 2)')
        const config = { ...UPSERT, name: `${mode}-${usesDrafts}`, 'insert.mode': mode }
        const sink = await scene.sink(config, { isTolerant: true, usesDrafts })
        const random = new SeededRandom(1)
        const states = []
        for (let round = 0; round < 24; round++) {
          const length = random.pick([1, 3, 100, 400])
          await sink.put(...Array.from({ length }, () => randomRecord(random, round % 3 === 2)))
          states.push(await scene.rows('select * from t order by id'))
        }
        equal(sink.drafts > 8, usesDrafts, `${sink.drafts} drafts`)
        ok(sink.dead.length > 0)
        const { dead, progress, harms, stored, written } = sink
        outcomes.push([states, dead, { ...progress, notices: harms }, stored, written])
      }
      deepEqual(outcomes[0], outcomes[1])
    }
  },

  async 'texts of a draft arrive as they are, also those that replace others'(scene) {
    await scene.run('create table t (id int primary key, note text, list text[])')
    const sink = await scene.sink(UPSERT)
    const random = new SeededRandom(2)
    const expected = new Map<number, string>()
    for (const length of [1, 3_000, 3_000]) {
      const records = Array.from({ length }, () => {
        const [id, note] = [random.below(4_000), random.oneIn(9) ? null : randomText(random)]
        expected.set(id, `${id}|${JSON.stringify(note)}|${JSON.stringify([note])}`)
        return { key: { id }, value: { id, note, list: [note] } }
      })
      await sink.put(...records)
    }
    ok(sink.drafts > 0)
    const rows = await scene.rows(
      `select id, coalesce(to_json(note), 'null'), to_json(list) from t`,
    )
    deepEqual(rows.sort(), [...expected.values()].sort())
  },

  async 'a draft is not used if its table was read again in the meantime'(scene) {
    await scene.run('create table t (id int primary key, price numeric(5, 2))')
    const sink = await scene.sink({}, { isTolerant: true })
    await sink.put({ value: { id: 1 } })
    await scene.run('alter table t alter price type numeric(5, 1)')
    // The server refuses the duplicate, so the sink reads the table while the next draft is open.
    await sink.send([{ value: { id: 1 } }])
    await sink.send([{ value: { id: 2, price: 1.25 } }], () => sink.put())
    await sink.put()
    deepEqual(await scene.rows('select id from t'), ['1'])
    equal(sink.dead.length, 2)
  },
}
