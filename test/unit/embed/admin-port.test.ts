import { expect, it, onTestFinished } from 'vitest'
import { OttlaProcess } from '../cli/process.ts'

it('a reset over the admin port of a command resolves when what was declared is back', async () => {
  const declaring = ['-t', 'orders:2', '--with=pubsub', '--set=ottla.pubsub.topics=news']
  const ports = ['-p', '0', '--admin-port=0', '--set=ottla.pubsub.port=0']
  const serving = new OttlaProcess(['serve', '--memory', ...ports, ...declaring], '.')
  onTestFinished(async () => {
    serving.process.kill()
    await serving.end()
  })
  const { admin } = await serving.ready()
  const statusesAfter = async (options: object) => {
    await fetch(`${admin}/v1/test/reset`, { method: 'POST', body: JSON.stringify(options) })
    const paths = ['news/records', 'orders/records?partition=1']
    const responses = await Promise.all(paths.map((it) => fetch(`${admin}/v1/test/topics/${it}`)))
    return responses.map(({ status }) => status)
  }
  expect(await statusesAfter({})).toEqual([200, 404])
  expect(await statusesAfter({ declared: true })).toEqual([200, 200])
})
