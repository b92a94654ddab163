// Pastes what notices print into bash, unchanged and twice, beside data that must stay as it is.
// An argument is a pattern that chooses checks by name.
import { deepEqual, match, ok, rejects } from 'node:assert/strict'
import { isHarm, type Notice } from '../../src/services/notices/notice.ts'
import { check, print } from '../runner/check.ts'
import { postgresVersion, startPostgres } from '../servers/postgres.ts'
import { until } from '../servers/until.ts'
import { APPENDING, Bystanders } from './bystanders.ts'
import { becomes, DEADLINE_MS, Scene } from './scene.ts'
import { startStage } from './stage.ts'

print({ client: 'remedies beside bystanders, on PostgreSQL', version: postgresVersion })
const server = await startPostgres({ fsync: 'off' })
const stage = await startStage(server, 1, 60)
const shop = new Scene(stage, 'shop')
const bystanders = new Bystanders(shop)

const ODD = `"s_it's $(exit 1); ""a"", é!*"`

type Work = () => Promise<Notice[]>
const connector =
  (name: string): Work =>
  async () =>
    (await shop.call('connect', 'GET', '/connectors?expand=progress'))[name].progress.notices
const source = connector(shop.source)
const query: Work = async () => (await shop.call('sql', 'GET', '/queries/shop')).notices
const webhook: Work = async () => (await shop.call('http', 'GET', '/v1/subscriptions/shop')).notices

function noticeOf(work: Work, words: RegExp): Promise<Notice> {
  const find = async () => (await work()).find(({ text }) => words.test(text))
  return until(`a notice like ${words}`, find, DEADLINE_MS, 200)
}

async function pasteTwice(work: Work, words: RegExp, line: string | undefined): Promise<void> {
  ok(line, `no command for ${words}`)
  await shop.shell(`${line}\ntest $? = 0\n${line}`)
  await becomes(async () => (await work()).filter(({ text }) => words.test(text)), [])
}

/** A new table gets its command once the source has looked at the catalog again. */
async function remedyOf(work: Work, words: RegExp): Promise<string> {
  const withCommands = async () => (await work()).filter(({ remedy }) => remedy.length > 0)
  return (await noticeOf(withCommands, words)).remedy.join('\n')
}

/** `before` removes a cause outside Ottla. */
async function mend(work: Work, words: RegExp, before?: () => unknown): Promise<void> {
  const remedy = await remedyOf(work, words)
  await before?.()
  await pasteTwice(work, words, remedy)
}

async function choicesOf(work: Work, words: RegExp): Promise<string> {
  const { remedy, choices, page } = await noticeOf(work, words)
  deepEqual(remedy, [])
  match(page, /^docs\//)
  return choices.join('\n')
}

async function accept(work: Work, words: RegExp): Promise<void> {
  await pasteTwice(work, words, /ottla .*/.exec(await choicesOf(work, words))?.[0])
}

/** Creates a table with two rows, and waits for its copy. */
async function create(table: string, more = ''): Promise<void> {
  await shop.sql(`create table ${table} (id int primary key, n int not null) ${more};
    insert into ${table} values (1, 10), (2, 20)`)
  await shop.copied(`table ${table}`)
}

const checks: Record<string, () => Promise<unknown>> = {
  async 'a table without a key gets choices and no command'() {
    match(await choicesOf(source, /public.audit have no key/), /lack the history/)
  },

  async 'a failed sink is restarted'() {
    const merging = connector('merging')
    await shop.sql('alter table t add constraint small check (n < 100)', shop.sink)
    await shop.sql('delete from t where id = 1; update t set n = 200')
    await mend(merging, /small/, () => shop.sql('alter table t drop constraint small', shop.sink))
    await shop.copied('select n from t where id = 2')
  },

  async 'a renamed column gets a snapshot of its table, whose appending copy tells of that'() {
    await create('s_renamed')
    await shop.startSink(
      { topics: 'shop.public.s_renamed', 'collection.name.format': 'log', ...APPENDING },
      '-log',
    )
    await shop.sql('alter table s_renamed rename n to m')
    await mend(source, /s_renamed.m/)
    await shop.copied('select id, m from s_renamed')
    await noticeOf(connector('-log'), /sent the rows again/)
    await shop.call('connect', 'DELETE', '/connectors/-log')
  },

  async 'a truncate is mended, although the broker is killed during a snapshot'() {
    await create('s_cut')
    await shop.sql('truncate s_cut; insert into s_cut values (3, 30)')
    const remedy = await remedyOf(source, /s_cut still has/)
    // A snapshot waits for this transaction.
    const holder = await server.connect('shop')
    await holder.query('begin; select pg_current_xact_id()')
    const node = stage.cluster.nodes[0]!.process
    const pasted = shop.start(remedy)
    await until('the snapshot waits', () => pasted.complaints.includes('open transactions'))
      .then(() => node.kill())
      .finally(() => holder.end())
    await node.start()
    await stage.ready(0)
    await shop.copied('table s_cut')
    await pasteTwice(source, /s_cut/, remedy)
  },

  async 'a table with an odd name gets its replica identity'() {
    await create(ODD, `; create unique index other on ${ODD} (n)`)
    await shop.sql(`alter table ${ODD} replica identity nothing`)
    await mend(source, /refuses UPDATE/)
    await shop.sql(`alter table ${ODD} replica identity using index other;
      update ${ODD} set id = 3 where id = 1`)
    await mend(source, /identity lacks/)
    await shop.copied(`table ${ODD}`)
  },

  async 'a dropped partition is accepted, and no later command deletes its rows'() {
    const parts = [1, 2].map(
      (id) => `create table part${id} partition of s_parted for values in (${id})`,
    )
    await create('s_parted', `partition by list (id); ${parts.join(';')}`)
    // A new task has seen the partitions by the time that it runs.
    await shop.shell('ottla connector restart shop_source')
    await shop.sql('drop table part1')
    await accept(source, /part1/)
    await shop.sql('alter table s_parted rename n to m')
    await choicesOf(source, /s_parted.m/)
    await shop.shell('ottla connector accept shop_source public.s_parted public.part2')
    deepEqual(await shop.sql('select id from s_parted', shop.sink), ['1', '2'])
  },

  async 'added partitions get a notice each time'() {
    await create('s_grown')
    for (const count of [2, 3]) {
      await shop.shell(`ottla topic alter shop.public.s_grown --partitions ${count}`)
      await accept(source, /Partitions were added to shop.public.s_grown/)
    }
  },

  async 'a topic with retention keeps all its records'() {
    await shop.shell('ottla topic alter shop.public.audit -c retention.ms=7d')
    await mend(source, /Retention will remove/)
  },

  async 'a query is started again, and its skipped record is accepted'() {
    const limit = (bytes: number) =>
      shop.shell(`ottla topic alter totals -c max.message.bytes=${bytes}`)
    await shop.shell('ottla produce sales -v "not json"')
    match(await choicesOf(query, /skipped 1/), /forgets all totals/)
    await limit(70)
    await bystanders.sell(5)
    await mend(query, /large|bytes/i, () => limit(100_000))
    await accept(query, /skipped 1/)
  },

  async 'a webhook is resumed, and gets its dead letters'() {
    await shop.shell('ottla topic create calls')
    const receiver = await shop.startWebhook('calls', '--max-attempts 1')
    for (const [status, words] of [
      [500, /given up/],
      [410, /disabled/],
    ] as const) {
      receiver.status = status
      await shop.shell(`ottla produce calls -v ${status}`)
      await mend(webhook, words, () => Object.assign(receiver, { status: 200 }))
      await becomes(() => receiver.bodies.has(`${status}`), true)
    }
  },

  async 'a wrong request changes nothing, and the notice of a bystander has stayed'() {
    for (const verb of ['snapshot', 'accept']) {
      await rejects(shop.shell(`ottla connector ${verb} shop_source audit`), /knows no table/)
      const path = `/connectors/shop_source/${verb}`
      await rejects(shop.call('connect', 'POST', path, { table: 'public.t' }), /The body is/)
    }
    await becomes(
      async () => (await source()).filter(isHarm).map(({ subject }) => subject),
      ['public.audit'],
    )
  },
}

try {
  await shop.sql(
    'create publication dbz_publication for all tables with (publish_via_partition_root)',
  )
  await bystanders.start()
  await shop.startSink({ 'topics.regex': 'shop\\.public\\.s_.*', 'quote.identifiers': 'true' })
  for (const [name, action] of Object.entries(checks)) {
    if (new RegExp(process.argv[2] ?? '').test(name))
      await check('admin', name, () => bystanders.survive(action))
  }
} finally {
  await shop.close()
  await Promise.all([stage.dispose(), server.dispose()])
}
process.exit(0)
