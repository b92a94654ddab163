import { equal, match, rejects } from 'node:assert/strict'
import { check } from '../runner/check.ts'
import { until } from '../servers/until.ts'
import { withContainer } from './docker.ts'
import { image, sqlImage } from './images.ts'

const COPY = 'CREATE TABLE orders (id INT); INSERT INTO copies SELECT id FROM orders;'

export async function sql(): Promise<void> {
  await check('admin', 'the image with SQL answers, and keeps a query running', () =>
    withContainer(['--env=OTTLA_WITH=sql', sqlImage], async (container) => {
      await container.says('Kafka Server started')
      const ottla = (...words: string[]) => container.execute('ottla', ...words)
      await ottla('produce', 'orders', '-v', '{"id":7}')
      match(await ottla('sql', 'SELECT id * 6 AS n FROM orders'), /\b42\b/)
      await ottla('query', 'create', 'copy', COPY)
      await until('the query has written', async () => {
        const { counts } = JSON.parse(await ottla('query', 'describe', 'copy', '-o', 'json'))
        return counts.written === 1
      })
      equal(await ottla('consume', 'copies', '--from', 'start', '-e', '-f', '%v'), '{"id":7}')
    }),
  )
  await check('admin', 'the default image has no DuckDB, and says so', () =>
    withContainer(['--env=OTTLA_WITH=sql', image], async (container) => {
      await container.says('Kafka Server started')
      const creating = container.execute('ottla', 'query', 'create', 'copy', COPY)
      await rejects(creating, /DuckDB, which is not installed.*image with SQL/s)
    }),
  )
}
