import { deepEqual, match, rejects } from 'node:assert/strict'
import { check } from '../runner/check.ts'
import type { Engines } from './expressions.ts'
import { forFlink, ottla, saved } from './ottla-sql.ts'
import { assertSameRows, rowsIn } from './rows.ts'

const BOUNDED = "'scan.bounded.mode' = 'latest-offset'"
/** On a busy machine, Flink must not take a compacted topic for idle before it has read it. */
const PATIENT = `${BOUNDED}, 'scan.watermark.idle-timeout' = '10 min'`
const ORDERS = `CREATE TABLE "shop.orders-v2" ("user" STRING, \`it's \`\`odd\`\`;\` INT, Year INT)
  WITH (${BOUNDED});`
const TOTALS = 'SELECT "user", SUM("it\'s `odd`;") AS "count" FROM "shop.orders-v2" GROUP BY 1'

const minute = (count: number) => new Date(Date.UTC(2024, 0, 1, 0, count)).toISOString()
const order = (user: string, count: number) => ({
  topic: 'shop.orders-v2',
  value: {
    user,
    "it's `odd`;": count,
    Year: 2024,
    at: minute(count),
    items: [{ n: count, s: user }, { n: 0 }],
  },
})
const owner = (city: string, count: number) => ({
  topic: 'owners',
  key: 'ann',
  value: { city, moved: minute(count) },
})
const RECORDS = [
  order('ann', 1),
  order('bob', 2),
  order('ann', 4),
  owner('Oslo', 0),
  owner('Rome', 3),
]

/** Each script writes to the topic `output`. */
const SCRIPTS: Readonly<Record<string, string>> = {
  'names stay names, in views and named queries too': `${ORDERS}
    CREATE VIEW \`select\` AS SELECT * EXCLUDE (year), year + 1 AS next FROM "SHOP.orders-v2";
    INSERT INTO output WITH recent AS (FROM "select" WHERE NEXT > 2000)
    SELECT *, next * 2, next FROM recent;`,
  'a stream without a watermark joins a compacted topic': `${ORDERS}
    CREATE TABLE owners (name STRING PRIMARY KEY NOT ENFORCED, city STRING, moved TIMESTAMP(3))
      WITH (${PATIENT});
    INSERT INTO output SELECT * FROM "shop.orders-v2" o LEFT JOIN owners ON o."user" = name;`,
  'versions have their time in a field, and windows have an offset': `
    CREATE TABLE orders ("user" STRING, "at" TIMESTAMP_LTZ(3),
      WATERMARK FOR "at" AS "at" - INTERVAL '100.5' SECOND
    ) WITH ('topic' = 'shop.orders-v2', 'json.timestamp-format.standard' = 'ISO-8601', ${BOUNDED});
    CREATE TABLE owners (name STRING PRIMARY KEY NOT ENFORCED, city STRING, moved TIMESTAMP(3),
      WATERMARK FOR moved AS moved) WITH ('key.format' = 'raw', ${PATIENT});
    CREATE VIEW placed AS SELECT o.*, city FROM orders o
      LEFT JOIN owners FOR SYSTEM_TIME AS OF o."at" ON o."user" = owners.name;
    INSERT INTO output SELECT city, window_end, max("at") AS latest
    FROM TUMBLE(TABLE placed, DESCRIPTOR("at"), INTERVAL 150 SECOND, INTERVAL 7 SECOND) GROUP BY ALL;`,
  'UNNEST gives the fields of rows': `${ORDERS}
    CREATE TABLE full_orders (items ARRAY<ROW<n INT, s STRING>>) WITH ('topic' = 'shop.orders-v2')
      LIKE "shop.orders-v2";
    INSERT INTO output SELECT year, i.* FROM full_orders CROSS JOIN UNNEST(items) AS i (a, b);`,
  'tables are made with LIKE, a hint and AS SELECT': `${ORDERS}
    CREATE TABLE timed ("at" TIMESTAMP(3), WATERMARK FOR "at" AS "at") LIKE "shop.orders-v2";
    CREATE TABLE output (PRIMARY KEY ("user") NOT ENFORCED) WITH ('key.format' = 'raw') AS
    SELECT timed."user", SUM(year * 1.5), TUMBLE_END("at", INTERVAL '1' HOUR) AS till
    FROM timed /*+ OPTIONS('topic' = 'shop.orders-v2') */
    GROUP BY "user", TUMBLE("at", INTERVAL '1' HOUR);`,
}

/** What Ottla refuses must run in Flink, and so must names and tables of all kinds. */
export async function checkMovingUp({ flink, servers, topics }: Engines): Promise<void> {
  for (const name of ['shop.orders-v2', 'owners', 'changes', 'totals']) await topics.create(name)
  await topics.send(
    RECORDS.map((each) => ({
      ...each,
      partition: 0,
      value: JSON.stringify(each.value),
      timestampMs: 1,
    })),
  )

  await check('transactions', 'an undeclared target gets change events in Flink', async () => {
    const script = `${ORDERS}
      CREATE TABLE totals ("user" STRING, total BIGINT, PRIMARY KEY ("user") NOT ENFORCED);
      INSERT INTO changes ${TOTALS};
      INSERT INTO totals ${TOTALS};`
    await rejects(ottla(servers, 'sql', '-f', saved('refused', script)), /changes only takes new/)
    const printed = await forFlink(servers, 'refused', script)
    match(printed.warnings, /line 4, column 7: .*debezium-json/)
    await flink.run(printed.script)
    const changes = (await topics.records('changes')).map(({ value }) => JSON.parse(value ?? ''))
    deepEqual(changes.at(-1).after, { user: 'ann', count: 5 })
    const totals = (await topics.records('totals')).map(({ key, value }) => [
      key,
      JSON.parse(value ?? '').total,
    ])
    deepEqual(Object.fromEntries(totals), { '{"user":"ann"}': 5, '{"user":"bob"}': 2 })
  })

  for (const [index, [what, script]] of Object.entries(SCRIPTS).entries()) {
    await check('transactions', what, async () => {
      const [ours, flinks] = [`ottla_${index}`, `flink_${index}`]
      for (const name of [ours, flinks]) await topics.create(name)
      const printed = await forFlink(servers, flinks, script.replace('output', flinks))
      await Promise.all([
        flink.run(printed.script),
        ottla(servers, 'sql', '-f', saved(ours, script.replace('output', ours))),
      ])
      assertSameRows(await rowsIn(topics, ours), await rowsIn(topics, flinks))
    })
  }
}
