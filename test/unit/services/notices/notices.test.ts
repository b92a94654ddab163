import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { fullIdentitySteps } from '../../../../src/services/connect/postgres/source/remedies.ts'
import { gapError } from '../../../../src/services/connect/postgres/source/server-state.ts'
import { settingsOf } from '../../../../src/services/connect/postgres/source/settings.ts'
import { describeConnector } from '../../../../src/services/connect/runtime/description.ts'
import { metricsOf } from '../../../../src/services/connect/runtime/metrics.ts'
import { failureOf } from '../../../../src/services/connect/runtime/worker/failures.ts'
import { KeptNotices } from '../../../../src/services/jobs/kept-notices.ts'
import { ALL_TABLES_AGAIN } from '../../../../src/services/notices/choices.ts'
import { KINDS } from '../../../../src/services/notices/kinds.ts'
import { noticeOf, ottla } from '../../../../src/services/notices/notice.ts'
import { queryData, queryDataFor } from '../../../../src/services/sql/query-data.ts'

const notice = (kind, text, isRechecked = false) =>
  noticeOf(kind, { subject: 't', text, remedy: [], until: '', isRechecked })
const job = (state, progress, config = {}) => ({
  ...{ name: 'a', state, progress, node: 1, pid: null, restarts: 0, createdAt: 0 },
  ...{ owner: 'User:ann', editors: [], creator: null, reads: ['t'], writes: [] },
  lastError: { message: 'the value "private" is bad', time: 0 },
  definition: { type: 'sink', config },
})
const kindsOf = ({ notices }) => notices.map(({ kind }) => kind)
const next = (generation, last) =>
  new KeptNotices({ generation }, last, last.notices ?? [], 'Old: ')

it('the manual has each kind with its severity', () => {
  const rows = readFileSync('docs/reference/notices.md', 'utf8').matchAll(
    /^\| `(\S+)` \| (\w+) \|/gm,
  )
  expect(Object.fromEntries(Array.from(rows, ([, ...row]) => row))).toEqual(KINDS)
})

it.skipIf(process.platform === 'win32')('a name in a remedy stays one word of the shell', () => {
  const name = `it's $HOME; "a" *`
  const script = `ottla() { printf %s "$2"; }; ${ottla('restart', name)}`
  expect(execFileSync('sh', ['-c', script], { encoding: 'utf8' })).toBe(name)
})

it('a remedy stops at a failure, takes no name for an option, and has no control character', () => {
  const remedyOf = (...names) =>
    noticeOf('advice', { remedy: names.map((name) => ottla('start', name)) }).remedy
  expect(remedyOf('a', '--all')).toEqual(['ottla start a && ottla start -- --all'])
  expect(remedyOf('a', 'b\tc')).toEqual([])
})

it('a remedy names no server that a variable or a file has given', () => {
  const config = { 'database.hostname': 'db', 'database.port': '1', 'database.dbname': 'shop' }
  const table = { schema: 's', name: 't', unpublishedColumns: [] }
  const stepsWith = (key) => fullIdentitySteps(settingsOf(config, [key]), [table])
  expect(stepsWith('database.user')[0]).toMatch(/^psql -h db -p 1 -d shop /)
  expect(Object.keys(config).flatMap(stepsWith)).toEqual([])
})

describe('the notices of a job', () => {
  const first = next(1, {}).fieldsFor([
    notice('wrong-values', 'cut'),
    notice('stale-rows', 'x', true),
  ])
  const textsOf = ({ notices }) => notices.map(({ text }) => text)

  it('outlast its workers, unless each finds them again or a user restarts it', () => {
    const third = next(1, next(1, first).fieldsFor([])).fieldsFor([])
    expect(textsOf(third)).toEqual(['Old: cut'])
    expect(textsOf(next(2, third).fieldsFor([]))).toEqual([])
  })

  it('end with their cause once the next worker has found it too', () => {
    const kept = next(1, first)
    expect(textsOf(kept.fieldsFor([notice('wrong-values', 'cut')]))).toEqual(['cut'])
    expect(textsOf(kept.fieldsFor([]))).toEqual([])
  })

  it('are limited without hiding a kind, and advice gives way first', () => {
    const many = (kind) => Array.from({ length: 1_000 }, (_, at) => notice(kind, `${kind} ${at}`))
    const all = [...many('advice'), ...many('stale-rows'), notice('missing-rows', 'last')]
    const texts = textsOf(next(1, {}).fieldsFor(all))
    expect(texts.slice(0, 3)).toEqual(['advice 0', 'stale-rows 0', 'stale-rows 1'])
    expect(texts.slice(-2)).toEqual(['last', 'The log has more warnings.'])
    expect(texts.length).toBeLessThan(200)
  })

  it('tell of the records that it has skipped since a user started it', () => {
    const counts = { errors: 2, unreadable: 2, late: 1 }
    const skipped = { ...next(1, {}).fieldsFor([]), counts }
    const kindsIn = (generation, more = {}, config = {}) => {
      const progress = { ...next(generation, skipped).fieldsFor([]), counts, ...more }
      const running = job('running', progress, config)
      return [describeConnector(running, true), queryData(running)].flatMap(kindsOf)
    }
    expect(kindsIn(1)).toEqual(['skipped-records', 'skipped-records', 'advice'])
    expect(
      kindsIn(1, { unreadableTopic: 'd' }, { 'errors.deadletterqueue.topic.name': 'd' }),
    ).toEqual(['dead-letters', 'dead-letters', 'advice'])
    expect(kindsIn(2)).toEqual([])
  })

  it('are in its metric by kind, also while it fails, and not while it is stopped', () => {
    const samplesOf = (state) =>
      metricsOf([describeConnector(job(state, first), true)], [])
        .find(({ name }) => name === 'ottla_connector_notices')
        .samples.map(({ labels }) => `${labels.severity} ${labels.kind}`)
    expect(samplesOf('failed')).toEqual([
      'error failed',
      'warning wrong-values',
      'warning stale-rows',
    ])
    expect(samplesOf('stopped')).toEqual([])
  })

  it('take the choices of a failure from where it is thrown, and not from its words', () => {
    const noticeFor = (error) => {
      const { message, choices } = failureOf(error)
      return describeConnector({ ...job('failed', {}), lastError: { message }, choices }, true)
        .notices[0]
    }
    const lost = gapError('The slot is gone')
    expect(noticeFor(lost)).toMatchObject({ remedy: [], choices: [ALL_TABLES_AGAIN] })
    expect(noticeFor(new Error(lost.message)).remedy).toEqual([
      'ottla connector restart --only-failed a',
    ])
  })

  it('lose the commands that format 12 has stored', () => {
    const { page, choices, ...old } = {
      ...notice('stale-rows', 'x'),
      remedy: ['ottla topic delete t'],
    }
    const running = job('running', { notices: [old] })
    for (const { notices } of [describeConnector(running, true), queryData(running)])
      expect(notices).toEqual([{ ...old, remedy: [], choices: [expect.any(String)], page }])
  })

  it('are advice once accepted, until the harm happens again', () => {
    const harm = first.notices[1]
    const accepting = (last) =>
      new KeptNotices({ generation: 2, acceptedIn: 2 }, last, last.notices, '')
    const kept = accepting(accepting(first).fieldsFor([]))
    expect(kindsOf(kept.fieldsFor([harm, { ...harm, occurrence: '9' }]))).toEqual([
      'advice',
      'stale-rows',
    ])
    kept.fieldsFor([])
    expect(kindsOf(kept.fieldsFor([harm]))).toEqual(['stale-rows'])
  })

  it('quote an error only to those who may see it', () => {
    const failing = job('retrying', {})
    const shown = (may) =>
      [
        describeConnector(failing, may),
        queryDataFor({ principal: { type: 'User', name: 'bob' }, may: () => may }, failing),
      ].map(({ notices }) => JSON.stringify(notices).includes('private'))
    expect([...shown(true), ...shown(false)]).toEqual([true, true, false, false])
  })

  it('are made from the warnings of a status of format 11', () => {
    const stored = { task: { warnings: ['a', 'b'] }, rechecked: 1, recordWarning: 'c' }
    const running = job('running', { generation: 1, counts: { errors: 9 }, ...stored })
    const notices = [...describeConnector(running, true).notices, ...queryData(running).notices]
    expect(textsOf({ notices })).toEqual(['a', 'b', 'c'])
    expect(textsOf(next(1, { generation: 1, notices }).fieldsFor([]))).toEqual(['Old: b', 'Old: c'])
  })
})
