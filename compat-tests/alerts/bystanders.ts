/** The data that no remedy may touch. Most of it shares the source of the tables that are harmed. */
import { deepEqual } from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { becomes, Scene } from './scene.ts'

const TABLES = `
  create table outbox (id serial primary key, aggregatetype text, aggregateid text, payload text);
  create table audit (at int); alter table audit replica identity full;
  insert into audit select generate_series(1, 100);
  create table visits (id int primary key); insert into visits values (1), (2)`

const OUTBOX = {
  transforms: 'outbox',
  'transforms.outbox.type': 'io.debezium.transforms.outbox.EventRouter',
  'transforms.outbox.predicate': 'isOutbox',
  predicates: 'isOutbox',
  'predicates.isOutbox.type': 'org.apache.kafka.connect.transforms.predicates.TopicNameMatches',
  'predicates.isOutbox.pattern': '.*outbox',
}

export const APPENDING = {
  'insert.mode': 'insert',
  'primary.key.mode': 'none',
  'delete.enabled': 'false',
}

const TOTALS = `
  CREATE TABLE sales (shop STRING, amount INT) WITH ('json.ignore-parse-errors' = 'true');
  CREATE TABLE totals (shop STRING PRIMARY KEY NOT ENFORCED, total BIGINT);
  INSERT INTO totals SELECT shop, SUM(amount) FROM sales GROUP BY shop`

export class Bystanders {
  readonly #shop: Scene
  #events = 0
  #total = 0

  constructor(shop: Scene) {
    this.#shop = shop
  }

  async start(): Promise<void> {
    const shop = this.#shop
    const branch = new Scene(shop.stage, 'branch')
    shop.cleanups.push(() => branch.close())
    await shop.createTable(TABLES)
    await branch.sql('create table t (id int primary key, n int); insert into t values (7, 70)')
    await Promise.all([
      shop.startSource({ ...OUTBOX, 'skipped.operations': 't' }),
      branch.startSource(),
    ])
    await shop.startSink({ topics: 'shop.public.visits', ...APPENDING }, 'appending')
    await shop.startSink(
      { topics: 'shop.public.t,branch.public.t', 'delete.enabled': 'false' },
      'merging',
    )
    await becomes(async () => (await shop.valuesIn('shop.public.audit')).length, 100)
    await shop.sql('delete from audit where at <= 90')
    await this.sell(1_000)
    await shop.startQuery(TOTALS)
    await this.#hasTotal()
    await shop.shell('ottla topic trim sales --before 1')
  }

  async sell(amount: number): Promise<void> {
    this.#total += amount
    await this.#shop.shell(`ottla produce sales -v '{"shop": "a", "amount": ${amount}}'`)
  }

  /** Runs an action while the application writes to its outbox, and then checks all bystanders. */
  async survive(action: () => Promise<unknown>): Promise<void> {
    const shop = this.#shop
    let isDone = false
    const emit = async () => {
      for (; !isDone; await setTimeout(50)) {
        const event = `insert into outbox values (default, 'order', '1', '${this.#events++}')`
        await shop.sql(`${event}; delete from outbox`)
      }
    }
    await Promise.all([emit(), action().finally(() => (isDone = true))])
    const payloadsIn = async (topic: string) =>
      (await shop.valuesIn(topic)).map((text) => JSON.parse(text).payload)
    const events = Array.from({ length: this.#events }, (_, at) => `${at}`)
    await becomes(() => payloadsIn('outbox.event.order'), events)
    const audit = await shop.valuesIn('shop.public.audit')
    deepEqual(audit.filter((text) => text.includes('"op":"r"')).length, 100)
    await shop.sql('insert into visits select max(id) + 1 from visits')
    await shop.copied('table visits')
    await becomes(() => shop.sql('select id from t', shop.sink), ['1', '2', '7'])
    await this.sell(1)
    await this.#hasTotal()
  }

  #hasTotal(): Promise<void> {
    const last = async () => JSON.parse((await this.#shop.valuesIn('totals')).at(-1)!).total
    return becomes(last, this.#total)
  }
}
