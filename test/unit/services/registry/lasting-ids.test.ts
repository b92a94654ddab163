// An id keeps its schema through imports, deletions, compaction, copies and losses of records.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { deleteTopics } from '../../../../src/client/topics.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { Side } from '../../mirror/side.ts'

const fixed = (size: number) => JSON.stringify({ type: 'fixed', name: 'F', size })
const subject = fc.constantFrom('a', 'b', 'c', ':.team:a')
const size = fc.integer({ min: 1, max: 5 })
const version = fc.integer({ min: 1, max: 3 })
const id = fc.constantFrom(1, 2, 3, 40, 41, 42)
const change = fc.oneof(
  fc.record({ kind: fc.constant('register'), subject, size }),
  fc.record({ kind: fc.constant('import'), subject, size, id, version }),
  fc.record({ kind: fc.constant('delete'), subject, isPermanent: fc.boolean() }),
)
const changes = fc.array(change, { minLength: 4, maxLength: 10 })
const upset = fc.oneof(
  fc.record({ kind: fc.constant('compact'), partitions: fc.constantFrom(1, 3) }),
  fc.record({ kind: fc.constant('cut'), share: fc.double({ min: 0, max: 1, noNaN: true }) }),
)
type Change = typeof change extends fc.Arbitrary<infer Value> ? Value : never
type Upset = typeof upset extends fc.Arbitrary<infer Value> ? Value : never

class Scene {
  /** The schema of each id that was ever given out, by its context and id. */
  readonly meanings = new Map<string, string>()
  /** The ids of the versions of each subject that are not deleted permanently. */
  readonly held = new Map<string, Set<number>>()
  readonly softlyDeleted = new Set<string>()
  hasLostRecords = false
  broker!: Awaited<ReturnType<typeof startBroker>>

  async start() {
    const snapshot = await this.broker?.snapshot()
    await this.broker?.close()
    this.broker = await startBroker({ schemaRegistry: true, ...(snapshot && { snapshot }) })
  }

  async send(method: string, path: string, content?: object) {
    const body = content === undefined ? null : JSON.stringify(content)
    const response = await fetch(`${this.broker.schemaRegistryUrl}${path}`, { method, body })
    expect(response.status).toBeLessThan(500)
    return { ok: response.ok, body: await response.json() }
  }

  async apply(step: Change) {
    const { subject } = step
    const mode = step.kind === 'import' ? 'IMPORT' : 'READWRITE'
    await this.send('PUT', `/mode/${subject}?force=true`, { mode })
    await this.send('PUT', `/config/${subject}`, { compatibility: 'NONE' })
    if (step.kind === 'delete') {
      if ((await this.send('DELETE', `/subjects/${subject}`)).ok) this.softlyDeleted.add(subject)
      if (step.isPermanent) await this.send('DELETE', `/subjects/${subject}?permanent=true`)
      if (step.isPermanent) this.held.delete(subject)
      return
    }
    // Only the importer can know which schema an id had whose record is lost.
    if (step.kind === 'import' && this.hasLostRecords) return
    const schema = fixed(step.size)
    const numbers = step.kind === 'import' && { id: step.id, version: step.version }
    const { ok, body } = await this.send('POST', `/subjects/${subject}/versions`, {
      schema,
      ...numbers,
    })
    if (step.kind === 'register') expect(ok).toBe(true)
    if (!ok) return
    const key = `${subject.startsWith(':')} ${body.id}`
    expect(schema, `the id ${key}`).toBe(this.meanings.get(key) ?? schema)
    this.meanings.set(key, schema)
    this.held.set(subject, (this.held.get(subject) ?? new Set()).add(body.id))
    this.softlyDeleted.delete(subject)
  }

  async check() {
    for (const [subject, ids] of this.held) {
      for (const id of ids) {
        const { body } = await this.send('GET', `/schemas/ids/${id}?subject=${subject}`)
        expect(body.schema, `the id ${id}`).toBe(
          this.meanings.get(`${subject.startsWith(':')} ${id}`),
        )
      }
    }
    for (const subject of this.softlyDeleted) {
      expect((await this.send('GET', `/subjects/${subject}/versions`)).ok).toBe(false)
    }
  }

  async upset(step: Upset) {
    const side = await Side.at(this.broker.bootstrapServers)
    const records = (await this.broker.records('_schemas')).filter(
      ({ partition }) => partition === 0,
    )
    if (step.kind === 'compact') {
      // The copy has what compaction leaves, in the order in which it was written.
      const latest = new Map(records.map((record) => [String(record.key), record]))
      const left = records.filter((each) => each.value && latest.get(String(each.key)) === each)
      await deleteTopics(side.client, ['_schemas'])
      await side.create('_schemas', step.partitions)
      const copies = left.map(({ key, value }, timestamp) => ({ key, value, timestamp }))
      if (copies.length > 0) await this.broker.produce('_schemas', copies)
    } else {
      const { offset } = records[Math.floor(step.share * (records.length - 1))]!
      await side.must('config set -t _schemas cleanup.policy=compact,delete')
      await deleteRecords(side.client, [{ topic: '_schemas', partition: 0, offset }])
      this.hasLostRecords = true
      this.held.clear()
      this.softlyDeleted.clear()
    }
    await this.start()
  }
}

async function run(before: Change[], step: Upset, after: Change[]) {
  const scene = new Scene()
  await scene.start()
  try {
    for (const each of before) await scene.apply(each)
    await scene.check()
    await scene.upset(step)
    for (const each of after) await scene.apply(each)
    await scene.check()
    return scene
  } finally {
    await scene.broker.close()
  }
}

const register = (subject: string, size: number) => ({ kind: 'register', subject, size }) as Change
const imported = (subject: string, size: number, id: number, version = 1) =>
  ({ kind: 'import', subject, size, id, version }) as Change
const remove = (subject: string, isPermanent: boolean) =>
  ({ kind: 'delete', subject, isPermanent }) as Change
const COMPACT = { kind: 'compact', partitions: 1 } as const
const FIVE = [1, 2, 3, 4, 5].map((size) => register('c', 10 + size))

it.each<[string, Change[], Upset, Change[]]>([
  ['an import into its version', [imported('a', 1, 10), imported('a', 2, 20)], COMPACT, []],
  ['its permanent deletion', [register('a', 1), remove('a', true)], COMPACT, [register('b', 2)]],
  [
    'an import after its deletion',
    [register('a', 1), remove('a', true)],
    COMPACT,
    [imported('b', 2, 1)],
  ],
  [
    'the loss of its import',
    [imported('a', 1, 14), imported('b', 2, 2)],
    { kind: 'cut', share: 1 },
    FIVE,
  ],
  [
    'a copy into three partitions',
    [...FIVE, register('a', 1), remove('a', false)],
    { kind: 'compact', partitions: 3 },
    [register('b', 2)],
  ],
])('an id keeps its schema after %s', async (_, before, step, after) => {
  expect((await run(before, step, after)).meanings.size).toBeGreaterThan(0)
})

it('an id keeps its schema through random changes', async () => {
  const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 4)
  const property = fc.property(changes, upset, changes, async (...all) => void (await run(...all)))
  await fc.assert(property, { numRuns, endOnFailure: true })
}, 600_000)

it('a deleted id is imported again with its own schema, or with force', async () => {
  const scene = new Scene()
  await scene.start()
  await using _ = scene.broker
  for (const step of [imported('a', 1, 7), remove('a', true), imported('a', 1, 7)])
    await scene.apply(step)
  expect(scene.held.get('a')).toEqual(new Set([7]))
  await scene.apply(imported('a', 1, 7, 3))
  expect((await scene.send('GET', '/subjects/a/versions')).body).toEqual([1, 3])
  await scene.apply(remove('a', true))
  await scene.send('PUT', '/mode/a', { mode: 'IMPORT' })
  const other = { schema: fixed(2), id: 7 }
  expect((await scene.send('POST', '/subjects/a/versions', other)).body).toMatchObject({
    error_code: 42205,
    message: expect.stringContaining('force=true'),
  })
  expect((await scene.send('POST', '/subjects/a/versions?force=true', other)).body.id).toBe(7)
})
