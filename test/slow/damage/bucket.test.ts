import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { HOUR_MS, MINUTE_MS } from '../../../src/config/keys/row.ts'
import { FILE_FAULTS, type FileFault, IS_WHOLE_MATRIX } from '../../file-faults.ts'
import type { World } from '../../sim/world.ts'
import { INTERVAL_MS, inWorld, makeScene, SceneNode, TIERED } from './bucket-scene.ts'

// Damages each kind of object in a bucket. By default each kind gets a few of the faults, and with
// OTTLA_TEST_MATRIX=all all of them.

const folder = mkdtempSync(join(tmpdir(), 'ottla-bucket-'))
const scene = await makeScene(folder).finally(() => rmSync(folder, { recursive: true }))
const intact = await inWorld(async (world) => {
  const node = await SceneNode.with(world, scene)
  const outcome = await node.restore(true)
  await node.start()
  const batches = new Map<string, Map<number, string>>()
  for (const topic of TIERED) batches.set(topic, (await node.read(topic)).batches)
  return { outcome, batches }
})

/** Such as `tiered/0/3.log`. An object that is uploaded again keeps this name. */
function nameOf(key: string): string {
  const parts = key.split('/').map((part) => scene.topicNames.get(part) ?? part)
  return parts
    .slice(1)
    .join('/')
    .replace(/0*(\d+)-\d+-[0-9a-f]{16}/, '$1')
}

const baseOffsetOf = (key: string) => Number.parseInt(key.split('/').at(-1)!, 10)

const kinds = Map.groupBy([...scene.objects.keys()].sort(), (key) =>
  nameOf(key).replace(/\d+(\.\w+)$/, '*$1'),
)
const PLACES: Record<FileFault, number[]> = {
  missing: [0],
  empty: [0],
  cut: [0.3, 0.9],
  flipped: [0, 0.04, 0.3, 0.6, 0.99],
  older: [0],
}
const faults = (Object.keys(FILE_FAULTS) as FileFault[]).flatMap((fault) =>
  PLACES[fault].map((where) => ({ fault, where })),
)
const cases = [...kinds.keys()].sort().flatMap((kind, row) => {
  const all = ['stopped', 'running'].flatMap((state) =>
    faults.map((fault) => ({ kind, state, ...fault })),
  )
  const step = kind.startsWith('backup/') ? all.length : 7
  return all.filter((_, column) => IS_WHOLE_MATRIX || (column + 3 * row) % step === 0)
})

it('the node has the kinds that the formats describe', () => {
  const wanted = ['owner', 'backup/0/metadata', 'backup/0/brokers/1', 'backup/0/logs/_schemas/0']
  wanted.push(...['manifest', '*.log', '*.index', '*.page'].map((name) => `paged/0/${name}`))
  expect([...kinds.keys()]).toEqual(expect.arrayContaining(wanted))
  expect([...intact.batches.values()].map(({ size }) => size)).toEqual([16, 20, 69])
})

it.each(cases)('$kind is $fault at $where while the node is $state', (each) =>
  inWorld(async (world) => {
    const { kind, fault, where, state } = each
    const keys = kinds.get(kind)!
    const key = keys[keys.length >> 1]!
    const node = await SceneNode.with(world, scene)
    if (state === 'running') await node.start()
    const { body } = node.bucket.get(key)!
    // An object that is written once can only be mistaken for another.
    const left = FILE_FAULTS[fault](body, where, scene.older.get(keys[0]!) ?? body)
    if (left === undefined) node.bucket.remove(key)
    else node.bucket.set(key, left)
    const isHarmed = left?.equals(body) !== true
    const isAsLeft = () =>
      isHarmed && `${node.bucket.get(key)?.body.toString('hex')}` === `${left?.toString('hex')}`
    if (state === 'stopped') {
      if (isHarmed) await checkRestore(world, node, key, fault)
      await node.start()
    }

    // In one state the sweep comes before local retention, and in the other after it.
    if (state === 'stopped') await world.sleep(12 * INTERVAL_MS)
    await node.client.configure('topic', 'uploaded', { 'local.retention.bytes': '1' })
    for (const topic of TIERED) await node.write(topic, 2)
    await world.sleep(12 * INTERVAL_MS)
    const isOfBackup = kind.startsWith('backup/')
    for (let ms = 0; isOfBackup && isAsLeft() && ms < HOUR_MS + 2 * MINUTE_MS; ms += MINUTE_MS) {
      await world.sleep(MINUTE_MS)
    }
    if (isOfBackup) expect(isAsLeft(), 'the object is put right while the node runs').toBe(false)
    await node.broker.stop()
    await node.start()
    await world.sleep(12 * INTERVAL_MS)

    const names = new Set(node.bucket.keys().map(nameOf))
    const gone = [...scene.objects.keys()].filter((it) => it !== key && !names.has(nameOf(it)))
    expect(gone, 'nothing else is deleted').toEqual([])
    const isLastCopy = /^(tiered|paged)\/0\/\*\.(log|index)$/.test(kind)
    const isOfLaterRelease = node.logged(key, 'of a later release').length > 0
    const isOwner = kind === 'owner' && node.logged(key).length > 0
    // The ways out of docs/operating/tiered-storage.md.
    if ((isOfLaterRelease && !isLastCopy) || isOwner) node.bucket.remove(key)
    await world.sleep(3 * INTERVAL_MS)
    for (const topic of TIERED) {
      const partition = { topic, index: 0 }
      const stoppedAt = await checkRecords(node, topic, key)
      if (stoppedAt !== undefined) {
        expect(isLastCopy && kind.startsWith(topic), 'only a last copy can be lost').toBe(true)
        const next = baseOffsetOf(keys[keys.indexOf(key) + 1]!)
        await node.client.deleteRecords(partition, next)
        expect(await checkRecords(node, topic, key, next)).toBeUndefined()
      }
      // Uploads and local retention go on.
      await node.write(topic, 4)
      await node.untilRemote(partition, node.logOf(partition).logEndOffset - 3)
    }
    await node.broker.stop()
    const { damaged } = await node.restore(true)
    expect(damaged, 'the bucket is whole again').toEqual([])
  }),
)

/** Each record from `from` up to `to` is served right, or an error names the object. */
async function checkRecords(node: SceneNode, topic: string, key: string, from = 0, to = Infinity) {
  const { batches, stoppedAt } = await node.read(topic)
  const isDue = ([offset]: [number, string]) => offset >= from && offset < (stoppedAt ?? to)
  const expected = [...intact.batches.get(topic)!].filter(isDue)
  expect([...batches].filter(isDue).slice(0, expected.length)).toEqual(expected)
  if (stoppedAt !== undefined) expect(node.logged(' error ', key)).not.toEqual([])
  return stoppedAt
}

/** The dry run names the damage, and a restore from a copy of the bucket has what it promises. */
async function checkRestore(world: World, { objects }: SceneNode, key: string, fault: FileFault) {
  const node = new SceneNode(world, { objects, nowMs: scene.nowMs })
  const [result] = await Promise.allSettled([node.restore(true)])
  if (result.status === 'rejected') {
    expect(String(result.reason)).toMatch(new RegExp(`${key} has the format \\d+ of a later`))
    return
  }
  const outcome = result.value
  const isNamed = outcome.damaged.some(({ reason }) => reason.includes(key.replace(/\d+$/, '')))
  // A dry run compares the sizes of segments and indexes, and readers verify their bytes.
  const isUnread = /\.(log|index)$/.test(key) && fault !== 'missing' && fault !== 'empty'
  if (fault === 'missing' && key.includes('/logs/')) {
    const topic = nameOf(key).split('/')[3]
    expect(outcome.lacking).toContainEqual(expect.stringMatching(`^${topic}: at least`))
  } else if (!nameOf(key).includes('/')) {
    // It says who may write, and has nothing that a restore needs.
    expect(outcome.partitions).toEqual(intact.outcome.partitions)
  } else if (fault !== 'older' && !isUnread) {
    expect(isNamed, 'the dry run names the object').toBe(true)
  }
  await node.restore(false)
  await node.start()
  for (const topic of TIERED) {
    const of = ({ partitions }: typeof outcome) => partitions.find((it) => it.topic === topic)!
    const { endOffset, gaps } = of(outcome)
    if (!isNamed) expect(endOffset).toBe(of(intact.outcome).endOffset)
    for (const { from, to } of gaps) {
      expect((await node.read(topic)).stoppedAt).toBe(from)
      await node.client.deleteRecords({ topic, index: 0 }, to)
    }
    const from = Math.max(of(intact.outcome).startOffset, gaps.at(-1)?.to ?? 0)
    const stoppedAt = await checkRecords(node, topic, key, from, endOffset)
    if (!isUnread) expect(stoppedAt).toBeUndefined()
    await node.write(topic, 3)
  }
  await world.sleep(12 * INTERVAL_MS)
  const isGivenUp = (it: string) =>
    outcome.partitions.some(({ topic, gaps }) =>
      gaps.some(({ to }) => nameOf(it).startsWith(`${topic}/`) && baseOffsetOf(it) < to),
    )
  const segments = [...objects.keys()].filter((it) => /\.(log|index)$/.test(it) && !isGivenUp(it))
  expect(
    segments.filter((it) => !node.bucket.get(it)),
    'nothing is swept',
  ).toEqual([])
  await node.broker.stop()
}
