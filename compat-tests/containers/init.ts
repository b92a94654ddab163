import { equal } from 'node:assert/strict'
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check } from '../runner/check.ts'
import { until } from '../servers/until.ts'
import { type Container, docker, withContainer } from './docker.ts'
import { image } from './images.ts'

/** Loading these takes longer than a health check, which must therefore wait. */
const RECORDS = 50_000
const INIT = `
schemas:
  - subject: orders-value
    schema: { type: record, name: Order, fields: [{ name: id, type: long }] }
records:
  - { topic: orders, file: orders.csv, schema: orders-value }
`

async function countWhenHealthy(container: Container): Promise<number> {
  const isHealthy = () =>
    container.execute('healthcheck').then(
      () => true,
      () => false,
    )
  await until('a healthy container', isHealthy)
  const offsets = await container.execute('kafka-get-offsets', '--topic', 'orders')
  return Number(offsets.split(':').at(-1))
}

export function init(): Promise<void> {
  return check('restart', 'is healthy when OTTLA_INIT is loaded, and loads it once', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-init-'))
    try {
      // The container runs as another user.
      chmodSync(folder, 0o755)
      const ids = Array.from({ length: RECORDS }, (_, id) => id)
      writeFileSync(join(folder, 'orders.csv'), ['id', ...ids].join('\n'))
      writeFileSync(join(folder, 'init.yaml'), INIT)
      const options = ['--volume', `${folder}:/init:ro`, '--env', 'OTTLA_INIT=/init/init.yaml']
      await withContainer([...options, image], async (container) => {
        equal(await countWhenHealthy(container), RECORDS)
        await docker('restart', container.id)
        equal(await countWhenHealthy(container), RECORDS)
      })
    } finally {
      rmSync(folder, { recursive: true })
    }
  })
}
