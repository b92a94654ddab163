import { deepEqual, match, rejects } from 'node:assert/strict'
import { check } from '../runner/check.ts'
import type { Engines } from './expressions.ts'
import { forFlink, ottla, saved } from './ottla-sql.ts'
import { assertSameRows, rowsIn } from './rows.ts'

const BOUNDED = "'scan.bounded.mode' = 'latest-offset'"
const ORDERS = `CREATE TABLE \`shop.orders-v2\` (\`user\` STRING, \`it's \`\`odd\`\`;\` INT, Year INT)
  WITH (${BOUNDED});`
const TOTALS = 'SELECT "user", SUM("it\'s `odd`;") AS "count" FROM "shop.orders-v2" GROUP BY 1'

/** What Ottla refuses must run in Flink, and so must names of all kinds. */
export async function checkMovingUp({ flink, servers, topics }: Engines): Promise<void> {
  const orders = [
    ['ann', 1],
    ['bob', 2],
    ['ann', 4],
  ].map(([user, count]) => ({
    topic: 'shop.orders-v2',
    partition: 0,
    value: JSON.stringify({ user, "it's `odd`;": count, Year: 2024 }),
  }))
  for (const name of [
    'shop.orders-v2',
    'changes',
    'totals',
    'named_flink',
    'named_ottla',
    'owners',
    'owned_flink',
    'owned_ottla',
  ])
    await topics.create(name)
  await topics.send([
    ...orders,
    { topic: 'owners', partition: 0, key: 'ann', value: '{"city":"Oslo"}', timestampMs: 1 },
  ])

  await check('transactions', 'an aggregate without a window runs only in Flink', async () => {
    const script = `${ORDERS}
      CREATE TABLE totals (\`user\` STRING, total BIGINT, PRIMARY KEY (\`user\`) NOT ENFORCED);
      INSERT INTO changes ${TOTALS};
      INSERT INTO totals ${TOTALS};`
    await rejects(ottla(servers, 'sql', '-f', saved('refused', script)), /Flink/)
    const printed = await forFlink(servers, 'refused', script)
    match(printed.warnings, /line 4, column 7: .*debezium-json/)
    await flink.run(printed.script)
    const changes = (await topics.records('changes')).map(({ value }) => JSON.parse(value ?? ''))
    deepEqual(changes.at(-1).after, { user: 'ann', count: 5 })
    const latest = new Map(
      (await topics.records('totals')).map(({ key, value }) => [
        key,
        JSON.parse(value ?? '').total,
      ]),
    )
    deepEqual(Object.fromEntries(latest), { '{"user":"ann"}': 5, '{"user":"bob"}': 2 })
  })

  const compare = (what: string, name: string, scriptFor: (topic: string) => string) =>
    check('transactions', what, async () => {
      const { script } = await forFlink(servers, name, scriptFor(`${name}_flink`))
      await Promise.all([
        flink.run(script),
        ottla(servers, 'sql', '-f', saved(name, scriptFor(`${name}_ottla`))),
      ])
      assertSameRows(await rowsIn(topics, `${name}_ottla`), await rowsIn(topics, `${name}_flink`))
    })
  await compare(
    'names stay names, in views and named queries too',
    'named',
    (topic) => `${ORDERS}
    CREATE VIEW \`select\` AS SELECT * EXCLUDE (year), year + 1 AS next FROM "SHOP.orders-v2";
    INSERT INTO ${topic} WITH recent AS (FROM "select" WHERE NEXT > 2000) SELECT *, next * 2 FROM recent;`,
  )
  await compare(
    'a stream without a watermark joins a compacted topic',
    'owned',
    (topic) => `${ORDERS}
    CREATE TABLE owners (name STRING PRIMARY KEY NOT ENFORCED, city STRING) WITH (${BOUNDED},
      'value.fields-include' = 'EXCEPT_KEY', 'scan.watermark.idle-timeout' = '10 min');
    INSERT INTO ${topic} SELECT * FROM "shop.orders-v2" o LEFT JOIN owners ON o."user" = name;`,
  )
}
