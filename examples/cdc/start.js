// Creates three connectors on the broker that `ottla run` has started, changes a table, and prints
// what arrives in the topic, in the second table and in the Parquet file.
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, rm } from 'node:fs/promises'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { asyncBufferFromFile, parquetReadObjects } from 'hyparquet'
import kafkajs from 'kafkajs'
import { openDatabase } from './database.js'

const { OTTLA_CONNECT_URL, KAFKA_BROKERS } = process.env
if (!OTTLA_CONNECT_URL) {
  console.error('This needs a broker with connectors: run npm start.')
  process.exit(2)
}
const TOPIC = 'shop.orders'
const FILE = `lake/topics/${TOPIC}/partition=0/${TOPIC}+0+0000000000.snappy.parquet`
/** Of the schema, the slot and the publication, which are all that it makes in the database. */
const OWN = `ottla_cdc_${randomBytes(4).toString('hex')}`
const here = (path) => new URL(path, import.meta.url)

let isInterrupted = false
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.on(signal, () => {
    isInterrupted = true
  })
}

async function call(method, path, json) {
  const headers = { 'content-type': 'application/json' }
  const body = JSON.stringify(json)
  const response = await fetch(`${OTTLA_CONNECT_URL}${path}`, { method, headers, body })
  if (!response.ok) throw new Error((await response.json()).message)
  return response.status === 204 ? undefined : response.json()
}

/** Each file says what to do. Where the database and the folder are is added here. */
async function createConnectors(url) {
  const [user, password, database] = [url.username, url.password, url.pathname.slice(1)].map(
    decodeURIComponent,
  )
  const port = url.port || '5432'
  const sslMode = url.searchParams.get('sslmode') ?? 'prefer'
  const places = {
    source: {
      'database.hostname': url.hostname.replace(/^\[|\]$/g, ''),
      'database.port': port,
      'database.user': user,
      'database.password': password,
      'database.dbname': database,
      'database.sslmode': sslMode,
      'table.include.list': `${OWN}.orders`,
      'slot.name': OWN,
      'publication.name': OWN,
    },
    table: {
      'connection.url': `jdbc:postgresql://${url.hostname}:${port}${url.pathname}?currentSchema=${OWN}&sslmode=${sslMode}`,
      'connection.username': user,
      'connection.password': password,
    },
    lake: { 'store.url': here('lake').href },
  }
  for (const [name, place] of Object.entries(places)) {
    const config = JSON.parse(await readFile(here(`connectors/${name}.json`), 'utf8'))
    await call('PUT', `/connectors/${name}/config`, { ...config, ...place })
  }
}

/** Waits for the condition, unless a connector fails. */
async function until(condition) {
  while (!(await condition())) {
    if (isInterrupted) throw new Error('Interrupted.')
    for (const { status } of Object.values(await call('GET', '/connectors?expand=status'))) {
      const [task] = status.tasks
      if (task?.state === 'FAILED') throw new Error(`${status.name}: ${task.trace}`)
    }
    await setTimeout(100)
  }
}

async function show({ url, client }, consumer) {
  await client.query(`create schema ${OWN}; set search_path = ${OWN};
    create table orders (id integer primary key, item text, price numeric(8, 2));
    insert into orders values (1, 'tea', 3.50), (2, 'coffee', 4.20)`)
  await rm(here('lake'), { recursive: true, force: true })
  await createConnectors(url)

  console.log(`The topic ${TOPIC}:`)
  let events = 0
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
  await consumer.run({
    async eachMessage({ message }) {
      // A tombstone follows each delete.
      if (message.value === null) return
      const { op, before, after } = JSON.parse(message.value).payload
      console.log(`  ${op} ${(after ?? before).id} ${after?.item ?? ''}`.trimEnd())
      events++
    },
  })
  await until(() => events === 2)
  await client.query(`insert into orders values (3, 'cake', 5.00);
    update orders set item = 'green tea', price = 3.80 where id = 1;
    delete from orders where id = 2`)
  await until(() => events === 5)

  const rowsOf = async (table) => {
    const { rows } = await client.query(`select * from ${table} order by id`)
    return rows.map(({ id, item, price }) => `  ${id} ${item} ${price}`).join('\n')
  }
  await until(async () => (await client.query("select to_regclass('orders_copy') as t")).rows[0].t)
  await until(async () => (await rowsOf('orders_copy')) === (await rowsOf('orders')))
  console.log(`The table orders_copy:\n${await rowsOf('orders_copy')}`)

  await until(() => existsSync(here(FILE)))
  console.log(`The file ${FILE}:`)
  const file = await asyncBufferFromFile(fileURLToPath(here(FILE)))
  for (const { __op, id, item, price } of await parquetReadObjects({ file })) {
    console.log(`  ${__op} ${id} ${item ?? ''} ${price?.toFixed(2) ?? ''}`.trimEnd())
  }
}

/** A slot that is left behind would keep the server from deleting its log. */
async function cleanUp({ client }) {
  const names = ['source', 'table', 'lake']
  await Promise.allSettled(names.map((name) => call('DELETE', `/connectors/${name}`)))
  const slot = `from pg_replication_slots where slot_name = '${OWN}'`
  while ((await client.query(`select ${slot} and active`)).rowCount > 0) await setTimeout(50)
  await client.query(`select pg_drop_replication_slot(slot_name) ${slot}`)
  await client.query(`drop publication if exists ${OWN}; drop schema if exists ${OWN} cascade`)
}

try {
  const database = await openDatabase()
  const { Kafka, logLevel } = kafkajs
  const kafka = new Kafka({ brokers: KAFKA_BROKERS.split(','), logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'printer', maxWaitTimeInMs: 100 })
  try {
    await show(database, consumer)
  } finally {
    await consumer.disconnect()
    await cleanUp(database).finally(database.close)
  }
} catch (error) {
  console.error(error.message)
  process.exitCode = 1
}
