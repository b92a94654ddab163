import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { startCluster } from '../../src/embed/index.ts'
import { SERVICES, storeSecrets, TOPIC } from '../secrets.ts'
import {
  DONE,
  expectAll,
  logOf,
  newFolder,
  newHook,
  ONE,
  TWO,
} from '../unit/services/secret-helpers.ts'

it('secrets get a new key in a cluster, node by node, while all nodes can read them', {
  timeout: 180_000,
}, async () => {
  const file = join(newFolder(), 'keys')
  const { lines, told, logger } = logOf()
  writeFileSync(file, `${ONE}\n${TWO}\n`)
  const properties = { 'ottla.secrets.keys.file': file }
  const options = { ...SERVICES, topics: [TOPIC], properties, logger }
  const cluster = await startCluster({ brokers: 3, ...options })
  onTestFinished(() => cluster.close())
  await storeSecrets(cluster.nodes[0]!, (await newHook()).url)
  const restart = async (node: (typeof cluster.nodes)[number]) => {
    await node.stop()
    lines.length = 0
    await node.start()
    await expect.poll(() => [...told(DONE), ...told('restart it too')]).not.toEqual([])
    await cluster.clock.advance('1h')
    for (const each of cluster.nodes) await expectAll(each)
  }
  writeFileSync(file, `${TWO}\n${ONE}\n`)
  for (const node of cluster.nodes) await restart(node)
  expect(told(DONE)).toHaveLength(1)
  writeFileSync(file, TWO)
  await restart(cluster.nodes[0]!)
  expect(told(DONE)).toMatchObject([{ fields: { rewritten: 0 } }])
})
