/** A healthy pipeline lives through migrations and a rolling restart, and no alert fires. */
import { deepEqual } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { check } from '../runner/check.ts'
import type { Postgres } from '../servers/postgres.ts'
import { becomes, DEADLINE_MS, plainTo, Scene } from './scene.ts'
import { startStage } from './stage.ts'

/** A restart takes its real time, so the five minutes of most rules must stay longer than that. */
const SPEED = 8
const ORDERS = 'shop.public.orders'

const TRAFFIC = `
  insert into django_session values (gen_random_uuid(), 'data');
  insert into products (stock) values (default), (null);
  insert into customers (email, is_active, joined) values ('a@example.com', true, now());
  insert into orders (customer_id, token, amount, details)
    select currval('customers_id_seq'), gen_random_uuid(), n * 1.25, '{"gift": true}'
    from generate_series(1, 3) as n;
  update orders set amount = amount + 1 where id = (select max(id) from orders);
  delete from orders where id = (select min(id) from orders)`

/** One of these runs before each restart. */
const MIGRATIONS = [
  `alter table orders add note text;
    alter table customers add points integer default 5;
    alter table customers alter points drop default;
    alter table coupons add uses integer not null default 1`,
  `alter table customers drop fax, add phone varchar(20), alter email type varchar(254);
    alter table products add is_listed boolean not null default true, add color varchar;
    alter table products alter color set default 'red'`,
  `update orders set note = '' where note is null;
    create table audit_log (id bigserial primary key, line text);
    insert into audit_log (line) values ('migrated')`,
]

const REVENUE = `
  CREATE TABLE orders (id BIGINT PRIMARY KEY NOT ENFORCED, customer_id BIGINT, amount DECIMAL(10, 2))
  WITH ('topic' = '${ORDERS}', 'format' = 'debezium-json');
  CREATE TABLE revenue (customer_id BIGINT PRIMARY KEY NOT ENFORCED, total DECIMAL(20, 2));
  INSERT INTO revenue SELECT customer_id, SUM(amount) FROM orders GROUP BY customer_id`

export function checkSilence(server: Postgres): Promise<void> {
  return check('restart', 'a healthy pipeline raises no alert', async () => {
    const scene = new Scene(await startStage(server, 3, SPEED), 'shop')
    try {
      await live(scene)
    } finally {
      await scene.close()
      await scene.stage.dispose()
    }
  })
}

async function live(scene: Scene): Promise<void> {
  const { cluster, prometheus, ready } = scene.stage
  const labelsOf = async (query: string) => (await prometheus.query(query)).map((it) => it.metric)
  const requireResults = await startPipeline(scene)
  // This group is no part of the pipeline. It stands still, to show that an alert would be seen.
  await scene.shell(`ottla produce control -v first; ottla produce control -v second
    ottla consume control --group control --from start -n 1`)
  for (const [at, { process: node }] of cluster.nodes.entries()) {
    await scene.sql(`${MIGRATIONS[at]}; insert into django_migrations (name) values ('${at}')`)
    await scene.sql(TRAFFIC)
    await node.stop()
    await scene.sql(TRAFFIC)
    await node.start()
    await ready(at)
    await becomes(
      () =>
        scene.shell(
          'ottla kafka-topics --bootstrap-server $OTTLA_BROKERS --describe --under-replicated-partitions',
        ),
      '',
    )
    await requireResults()
  }
  // The records that wait for the hour are older than that of the control group.
  const control = { alertname: 'OttlaConsumerLag', consumergroup: 'control' }
  const firedWith = (labels: string) =>
    labelsOf(`count without (job, severity, topic, alertstate)
    (count_over_time(ALERTS{alertstate="firing", ${labels}}[1h]))`)
  await becomes(() => firedWith('consumergroup="control"'), [control], 2 * DEADLINE_MS)
  const lag = `max(ottla_consumergroup_lag_seconds{consumergroup="connect-lake"}) > 600 / ${SPEED}`
  await becomes(() => labelsOf(lag), [{}])
  // Nothing may be about to fire either. How the machine's disk fills is not up to the pipeline.
  const pending = 'ALERTS{consumergroup!="control", alertname!="OttlaDiskFillingUp"}'
  await becomes(() => labelsOf(pending), [])
  await scene.shell('ottla connector update lake rotate.schedule.interval.ms=1000')
  await scene.filed('lake', 'orders', 'amount')
  await scene.filed('lake', 'customers', 'email')
  await becomes(() => labelsOf(pending), [])
  deepEqual(await firedWith(''), [control])
}

/** Resolves to a function that waits until the copy, the report and the receiver are up to date. */
async function startPipeline(scene: Scene): Promise<() => Promise<void>> {
  await scene.sql(readFileSync(new URL('shop.sql', import.meta.url), 'utf8') + TRAFFIC)
  const topics = `${['customers', 'orders', 'products', 'coupons'].map((it) => `shop.public.${it}`)}`
  await scene.startSource()
  await scene.startSink({ topics })
  await scene.copied('select id from orders')
  // In one of these zones, the next full hour is at least 30 minutes away.
  const timezone = new Date().getUTCMinutes() < 30 ? 'UTC' : 'Asia/Kolkata'
  await scene.startLake('lake', { topics, timezone, 'rotate.schedule.interval.ms': '3600000' })
  await scene.startQuery(REVENUE)
  await scene.startSink(plainTo('revenue', 'revenue'), 'report')
  const { bodies } = await scene.startWebhook(ORDERS)
  const requireResults = async () => {
    await scene.copied('table orders')
    await scene.copied('table products')
    await scene.copied("select to_jsonb(customers) - 'fax' from customers")
    await scene.copied('select customer_id, sum(amount) from orders group by 1', 'table revenue')
    const tokens = await scene.sql('select token from orders')
    await becomes(() => tokens.filter((token) => ![...bodies].join().includes(token)), [])
  }
  await requireResults()
  return requireResults
}
