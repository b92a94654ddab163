/** The harms of queries, webhooks and mirrors. */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { ottlaProcess, startOrCleanUp } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import type { Harm, Mending } from './harm.ts'
import { becomes, plainTo, type Scene } from './scene.ts'

export const OTHER_HARMS: readonly Harm[] = [
  ['mirror', 'lost-records', 'its source removes records first', trimMirrored],
  ['mirror', 'failed', 'its source deletes the topic', deleteMirrored],
  ['query', 'missing-column', 'a migration drops the column that it sums', dropSummed],
  ['query', 'missing-rows', 'it begins after retention, which is accepted', beginLate],
  ['query', 'failed', 'its output refuses a record', refuseOutput],
  ['webhook', 'dead-letters', 'its receiver fails', answerWith(500, '--max-attempts 1')],
  ['webhook', 'failed', 'its receiver disables it', answerWith(410, '')],
  ['webhook', 'lost-records', 'retention passes it', trimUndelivered],
]

/** Mirrors a topic with one record. The mirror reaches its source through a link that can be cut. */
async function startMirror(scene: Scene) {
  const [direct, inner, outer] = [await freePort(), await freePort(), await freePort()]
  const listeners = (port: number) => `PLAINTEXT://127.0.0.1:${direct},LINK://127.0.0.1:${port}`
  const source = ottlaProcess(
    {
      listeners: listeners(inner),
      'advertised.listeners': listeners(outer),
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,LINK:PLAINTEXT',
    },
    direct,
  )
  await startOrCleanUp(source)
  const sockets = new Set<Socket>()
  const link = createServer((socket) => {
    sockets.add(socket)
    pipeline(socket, connect(inner, '127.0.0.1'), socket, () => sockets.delete(socket))
  })
  const join = () => once(link.listen(outer, '127.0.0.1'), 'listening')
  const cut = () => {
    link.close()
    for (const socket of sockets) socket.destroy()
  }
  const { name } = scene
  scene.cleanups.push(
    () => source.dispose(),
    cut,
    () => scene.shell(`ottla mirror stop ${name} --force`),
  )
  await join()
  const atSource = (line: string) => scene.shell(`OTTLA_BROKERS=${source.address}; ${line}`)
  await atSource(`ottla produce ${name} -v a`)
  await scene.shell(`ottla mirror create ${name} ${name} --source 127.0.0.1:${outer}`)
  await becomes(() => scene.valuesIn(name), ['a'])
  return { atSource, cut, join }
}

async function trimMirrored(scene: Scene): Promise<Mending> {
  const { name } = scene
  const { atSource, cut, join } = await startMirror(scene)
  cut()
  await atSource(`printf 'b\\nc\\n' | ottla produce ${name}; ottla topic trim ${name} --before 2`)
  await join()
  return {
    choice: 'ottla mirror accept $NAME',
    verify: () => becomes(() => scene.valuesIn(name), ['c']),
  }
}

async function deleteMirrored(scene: Scene): Promise<Mending> {
  const { atSource } = await startMirror(scene)
  await atSource(`ottla topic delete ${scene.name}`)
  return {
    choice: 'ottla mirror stop $NAME $NAME --force',
    verify: () => becomes(() => scene.valuesIn(scene.name), ['a']),
  }
}

async function dropSummed(scene: Scene): Promise<Mending> {
  const { name, topic } = scene
  const summing = (column: string) => `
    CREATE TABLE t (id INT PRIMARY KEY NOT ENFORCED, ${column} INT)
    WITH ('topic' = '${topic}', 'format' = 'debezium-json', 'debezium-json.ignore-parse-errors' = 'true');
    CREATE TABLE ${name} (odd INT PRIMARY KEY NOT ENFORCED, total BIGINT);
    INSERT INTO ${name} SELECT MOD(id, 2), SUM(${column}) FROM t GROUP BY MOD(id, 2)`
  const summed = (column: string) =>
    scene.copied(`select id % 2, sum(${column}) from t group by 1`, 'table totals')
  await scene.createTable()
  await scene.startSource()
  await becomes(async () => (await scene.valuesIn(topic)).length, 2)
  await scene.startQuery(summing('n'))
  await scene.startSink(plainTo('totals', name))
  await summed('n')
  await scene.sql(`alter table t add cents int; update t set cents = 100 * n;
    alter table t drop n; insert into t values (3, 3000)`)
  return {
    choice: 'ottla query delete $NAME; ottla query create $NAME -f query.sql',
    before: () => scene.writeScript(summing('cents')),
    verify: () => summed('cents'),
  }
}

async function beginLate(scene: Scene): Promise<Mending> {
  const { name, topic } = scene
  await scene.createTable()
  await scene.startSource({ 'topic.creation.default.cleanup.policy': undefined })
  await becomes(async () => (await scene.valuesIn(topic)).length, 2)
  await scene.shell(`ottla topic trim ${topic} --before 1`)
  await scene.startQuery(`SET 'ottla.fail-on-data-loss' = 'false';
    CREATE TABLE t (id INT PRIMARY KEY NOT ENFORCED)
    WITH ('topic' = '${topic}', 'format' = 'debezium-json');
    CREATE TABLE ${name} (id INT PRIMARY KEY NOT ENFORCED); INSERT INTO ${name} SELECT id FROM t`)
  const verify = () => becomes(() => scene.valuesIn(name), ['{"id":2}'])
  return { choice: 'ottla query accept $NAME', verify }
}

async function refuseOutput(scene: Scene): Promise<Mending> {
  const { name } = scene
  const value = '{"note":"longer than its topic allows"}'
  await scene.shell(`ottla topic create ${name}_out -c max.message.bytes=80
    ottla produce ${name} -v '${value}'`)
  await scene.startQuery(`CREATE TABLE ${name} (note STRING); CREATE TABLE ${name}_out (note STRING);
    INSERT INTO ${name}_out SELECT note FROM ${name}`)
  return {
    before: () => scene.shell(`ottla topic alter ${name}_out -c max.message.bytes=1000`),
    verify: () => becomes(() => scene.valuesIn(`${name}_out`), [value]),
  }
}

function answerWith(status: number, options: string) {
  return async (scene: Scene): Promise<Mending> => {
    await scene.shell(`ottla topic create ${scene.name}`)
    const receiver = await scene.startWebhook(scene.name, options)
    receiver.status = status
    await scene.shell(`ottla produce ${scene.name} -v a`)
    return {
      before: () => Object.assign(receiver, { status: 200 }),
      verify: () => becomes(() => [...receiver.bodies], ['a']),
    }
  }
}

/** Nothing brings the lost record back. The user accepts that, and the others arrive. */
async function trimUndelivered(scene: Scene): Promise<Mending> {
  const { name } = scene
  await scene.shell(`ottla produce ${name} -v a`)
  const { bodies } = await scene.startWebhook(name)
  await becomes(() => [...bodies], ['a'])
  await scene.shell(`ottla subscription pause ${name}; printf 'b\\nc\\n' | ottla produce ${name}
    ottla topic trim ${name} --before 2; ottla subscription resume ${name}`)
  return {
    choice: 'ottla subscription resume $NAME',
    verify: () => becomes(() => [...bodies], ['a', 'c']),
  }
}
