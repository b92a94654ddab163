import { expect, it } from 'vitest'
import { adviceOn, DIFFERENT, spellingOf } from '../../../../../compat-tests/flink/spellings.ts'
import { BOUNDED, clusterWith, printed, send } from './with-query.ts'

it.each(Object.entries(DIFFERENT))(
  '%s that differ in Flink get a spelling without a warning',
  async (_, cases) => {
    const spellings: string[] = []
    for (const each of cases) {
      const spelling = await spellingOf(each)
      expect(spelling, each[0]).toBeDefined()
      spellings.push(String(spelling))
    }
    expect(await adviceOn(...spellings)).toEqual([])
  },
)

it('has no warning where the types or the operands rule out a difference', async () => {
  const same = `AVG(m); AVG(d); STDDEV(d); CAST(i AS BIGINT); CAST(ROUND(d) AS INT); CAST('7' AS INT);
    CAST(m / 2 AS STRING); CAST(i AS STRING); s || d; CAST(s AS TIMESTAMP); CAST(t AS TIMESTAMP(3));
    t + INTERVAL (d) SECOND; t::DATE + INTERVAL '1' DAY > t; EXTRACT(HOUR FROM t); FLOOR(t TO DAY);
    GREATEST(COALESCE(i, 0), 1); SUBSTRING(s, 1, 3); SUBSTRING(s, i); SUBSTRING(s, i + 1, 2);
    LEFT(s, 2); CHR(10); REGEXP_FULL_MATCH(s, 'a'); CAST([d] AS STRING); EPOCH(t); LEVENSHTEIN(s, 'a')`
  expect(await adviceOn(...same.split(/;\s+/))).toEqual([])
})

it('names the place of each kind once, and keeps the result', async () => {
  const client = await clusterWith({ visits: 1 })
  await send(client, 'visits', [{ ts: '2024-06-02 12:00:00', n: 1 }])
  const { rows, status } = await printed(
    client,
    `CREATE TABLE visits (ts TIMESTAMP(3), n INT,
weekday AS DAYOFWEEK(ts)) ${BOUNDED};
CREATE VIEW v AS SELECT weekday, DAYOFWEEK(ts) AS again, n AS m FROM visits;
SELECT weekday, AVG(m) AS mean FROM v GROUP BY weekday`,
  )
  expect(rows).toEqual([{ op: '+I', weekday: 0, mean: 1 }])
  expect(status.warning?.match(/line \d+, column \d+: \w+/g)).toEqual([
    'line 2, column 12: DAYOFWEEK',
    'line 4, column 17: AVG',
  ])
})

const OFFERS = `
  CREATE TABLE offers (id INT PRIMARY KEY NOT ENFORCED, expires TIMESTAMP(3), valid AS expires > now()) ${BOUNDED};
  CREATE TABLE clicks (id INT, ts TIMESTAMP(3), \`localtime\` INT, arrived AS PROCTIME(), WATERMARK FOR ts AS ts) ${BOUNDED};
  CREATE VIEW current_offers AS SELECT id FROM offers WHERE expires > CURRENT_TIMESTAMP;
  CREATE VIEW ages AS SELECT id, now() - ts AS age FROM clicks;`

it.each([
  [true, 'SELECT id FROM offers WHERE expires > now()'],
  [true, 'SELECT COUNT(*) FROM clicks WHERE ts BETWEEN CURRENT_DATE AND LOCALTIMESTAMP'],
  [true, 'SELECT a.id FROM offers a JOIN offers b ON a.id = b.id AND a.expires > PROCTIME()'],
  [true, 'SELECT id FROM clicks GROUP BY id HAVING MAX(ts) < now()'],
  [true, 'SELECT COUNT(*) FILTER (WHERE id > UNIX_TIMESTAMP()) FROM offers'],
  [true, "SELECT CASE WHEN expires < now() THEN 'expired' END FROM offers"],
  [true, 'SELECT COUNT(*) FROM current_offers'],
  [true, "SELECT COUNT(*) FROM ages WHERE age < INTERVAL '1' HOUR"],
  [true, 'SELECT id FROM offers WHERE valid'],
  [false, 'SELECT id FROM clicks WHERE ts > now()'],
  [false, 'SELECT c.id FROM clicks c JOIN offers o ON c.id = o.id AND o.expires > now()'],
  [false, "SELECT COUNT(*) FROM clicks WHERE ts < now() GROUP BY TUMBLE(ts, INTERVAL '1' HOUR)"],
  [false, 'SELECT id, now() FROM offers WHERE id > 0'],
  [false, 'SELECT COUNT(*) FROM ages WHERE id > 0'],
  [false, 'SELECT COUNT(*) FROM clicks WHERE ts < arrived AND `localtime` > 0'],
  [false, 'SELECT COUNT(*) FROM clicks WHERE ts > CURRENT_WATERMARK(ts)'],
])('a warning of a filter on the clock is %s for %s', async (isWarned, query) => {
  const { status } = await printed(await clusterWith({ offers: 1, clicks: 1 }), OFFERS + query)
  expect(status.warning?.includes('condition on the clock') ?? false).toBe(isWarned)
})
