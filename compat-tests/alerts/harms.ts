/** Each harm raises its alert. Its remedy, or a choice, gives right data, and ends the alert. */
import { deepEqual } from 'node:assert/strict'
import { KINDS, type NoticeKind } from '../../src/services/notices/kinds.ts'
import { check } from '../runner/check.ts'
import type { Postgres } from '../servers/postgres.ts'
import type { Harm, Work } from './harm.ts'
import { OTHER_HARMS } from './other-harms.ts'
import { becomes, Scene } from './scene.ts'
import { SINK_HARMS } from './sink-harms.ts'
import { SOURCE_HARMS } from './source-harms.ts'
import { startStage } from './stage.ts'

const HARMS = [...OTHER_HARMS, ...SOURCE_HARMS, ...SINK_HARMS]
const SPEED = 60
const AT_ONCE = 8

/** The label in the metrics, the command, and the alerts for stopped work and for all else. */
const WORK = {
  source: ['connector', 'connector', 'OttlaConnectorDown', 'OttlaConnectorWarns'],
  sink: ['connector', 'connector', 'OttlaConnectorDown', 'OttlaConnectorWarns'],
  query: ['query', 'query', 'OttlaQueryDown', 'OttlaQueryWarns'],
  webhook: ['webhook', 'subscription', 'OttlaWebhookFailing', 'OttlaWebhookWarns'],
  mirror: ['mirror', 'mirror', 'OttlaMirrorFailing', 'OttlaMirrorWarns'],
} as const
const STOPPED: readonly NoticeKind[] = ['failed', 'held-up', 'unassigned']

export async function checkHarms(server: Postgres, only: RegExp): Promise<void> {
  await check(
    'admin',
    'each kind of notice that alerts, and each kind of work, has a harm',
    async () => {
      const alerting = Object.entries(KINDS).filter(([, severity]) => severity !== 'info')
      deepEqual(new Set(HARMS.map(([, kind]) => kind)), new Set(alerting.map(([kind]) => kind)))
      deepEqual(new Set(HARMS.map(([work]) => work)), new Set(Object.keys(WORK)))
    },
  )
  const checks = [
    { name: 'a second kind fires while the first one does', run: twoKinds },
    ...HARMS.map((harm) => ({
      name: `${harm[0]}, ${harm[1]}: ${harm[2]}`,
      run: (scene: Scene) => harmAndMend(scene, harm),
    })),
  ]
  const waiting = checks.filter(({ name }) => only.test(name)).entries()
  const stage = await startStage(server, 1, SPEED)
  const takeTurns = async () => {
    for (const [at, { name, run }] of waiting) {
      const scene = new Scene(stage, `harm${at}`)
      await check('admin', name, () => run(scene).finally(() => scene.close()))
    }
  }
  await Promise.all(Array.from({ length: AT_ONCE }, takeTurns))
  await stage.dispose()
}

async function harmAndMend(scene: Scene, [work, kind, , cause]: Harm): Promise<void> {
  const watch = new Watch(scene, work)
  try {
    const { before, choice, next, verify } = await cause(scene)
    await watch.fires(kind)
    await watch.followRemedy(kind, next ? undefined : choice, before)
    if (next !== undefined) {
      await watch.fires(next)
      await watch.followRemedy(next, choice)
    }
    await verify()
    await watch.ends()
  } catch (error) {
    throw new Error(`${error}\n${watch.followed.join('\n')}\n${await watch.describe()}`)
  }
}

async function twoKinds(scene: Scene): Promise<void> {
  const watch = new Watch(scene, 'source')
  await scene.startCopy({ source: { 'skipped.operations': 't' } })
  await scene.sql('truncate t; insert into t values (3, 30)')
  await watch.fires('stale-rows')
  await scene.sql('alter table t rename n to m; insert into t values (4, 40)')
  await watch.fires('stale-rows', 'wrong-values')
  await watch.followRemedy('stale-rows')
  await scene.copied('select id, m from t')
  await watch.ends()
}

/** What an operator sees of one piece of work, and does about it. */
class Watch {
  readonly followed: string[] = []
  readonly #scene: Scene
  readonly #work: Work
  readonly #name: string

  constructor(scene: Scene, work: Work) {
    this.#scene = scene
    this.#work = work
    this.#name = work === 'source' || work === 'sink' ? scene[work] : scene.name
  }

  /** Waits until the alerts of all these kinds fire at once. */
  async fires(...kinds: NoticeKind[]): Promise<void> {
    const [label, , down, warns] = WORK[this.#work]
    const own = `${label}="${this.#name}"`
    const alerts = kinds.map((kind) => {
      const alert = STOPPED.includes(kind) ? down : warns
      return `ALERTS{${own}, alertstate="firing", alertname="${alert}", kind="${kind}"}`
    })
    const firing = async () => (await this.#labelsOf(alerts.join(' or '))).map((it) => it['kind'])
    await becomes(async () => new Set(await firing()), new Set(kinds))
  }

  async followRemedy(kind: NoticeKind, choice?: string, before?: () => unknown): Promise<void> {
    const scene = this.#scene
    const paragraph = new RegExp(String.raw`^\w+ \(${kind}\): .*\n  (remedy|choices) +(.*)`, 'm')
    let line: string | undefined
    const readLabel = async () => {
      const match = paragraph.exec(await this.describe())
      line = match?.[2]
      return match?.[1]
    }
    // Work that has failed has no notice while it starts its next try.
    await becomes(readLabel, choice ? 'choices' : 'remedy')
    await before?.()
    const names = `NAME=${scene.name} SOURCE=${scene.source} SINK=${scene.sink}`
    const command = choice ? `${names}; ${choice}` : `${line}\n${line}`
    this.followed.push(command)
    // That remedy starts a worker, which goes on running and needs a free port.
    if (kind === 'unassigned') scene.start(`${line} --port 0`)
    else await scene.shell(command)
  }

  /** Waits until no work of the scene has an alert, so a remedy cannot just move the harm. */
  async ends(): Promise<void> {
    const alerts = Object.values(WORK).map(
      ([label]) => `ALERTS{${label}=~"${this.#scene.name}(_.*)?"}`,
    )
    // An alert also goes while its work restarts, so it must stay away for some scrapes.
    await becomes(() => this.#labelsOf(`last_over_time((${alerts.join(' or ')})[3s:1s])`), [])
    deepEqual((await this.describe()).match(/^(error|warning) \(.*/gm), null)
  }

  async describe(): Promise<string> {
    const command = this.#scene.start(`ottla ${WORK[this.#work][1]} describe ${this.#name}`)
    await command.finish()
    return command.printed + command.complaints
  }

  async #labelsOf(query: string) {
    return (await this.#scene.stage.prometheus.query(query)).map(({ metric }) => metric)
  }
}
