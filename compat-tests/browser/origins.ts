import { deepEqual, equal } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Browser } from 'playwright-core'
import { check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'

/** What pages of other sites can do with the HTTP ports, and the console as a service. */
export async function checkOrigins(browser: Browser): Promise<void> {
  const site = createServer((_request, response) => response.end('<title>A site</title>'))
  await once(site.listen(0, '127.0.0.1'), 'listening')
  const { port } = site.address() as AddressInfo
  const [allowed, foreign] = [`http://localhost:${port}`, `http://127.0.0.1:${port}`]
  const broker = new Command(process.execPath, [
    ...[ottlaMain, 'serve', '--memory', '--port=0', '--topic=orders', '--user=ann:secret'],
    ...[
      '--with=registry,console',
      '--write',
      '--admin-port=0',
      // Without a login, only the check of origins protects these ports.
      '--set=ottla.schema.registry.listener=none',
      '--set=ottla.admin.listener=none',
      `--set=ottla.http.allowed.origins=${allowed}`,
    ],
  ])
  const ready = await until('the broker is ready', () => /^.*"ready"\}$/m.exec(broker.printed)?.[0])
  const { schemaRegistry, admin, console: consoleUrl } = JSON.parse(ready)
  const versions = `${schemaRegistry}/subjects/a/versions`
  const body = '{"schema":"\\"int\\""}'
  const page = await browser.newPage({ httpCredentials: { username: 'ann', password: 'secret' } })

  await check('security', 'a page of another origin changes nothing', async () => {
    await page.goto(foreign)
    for (const url of [versions, `${admin}/v1/test/reset`]) {
      const request = { method: 'POST', mode: 'no-cors', body } as const
      await page.evaluate(([to, init]) => fetch(to, init).then(() => true), [url, request] as const)
    }
    deepEqual(await (await fetch(`${schemaRegistry}/subjects`)).json(), [])
    equal((await fetch(`${admin}/v1/test/topics/orders/records`)).status, 200)
  })

  await check('security', 'a page of an allowed origin registers a schema', async () => {
    await page.goto(allowed)
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
    const text = await page.evaluate(
      ([to, init]) => fetch(to, init).then((response) => response.text()),
      [versions, request] as const,
    )
    equal(JSON.parse(text).id, 1)
  })

  await check('security', 'the console of a broker shows its topics after a login', async () => {
    await page.goto(`${consoleUrl}/#/topics`)
    await page.getByRole('link', { name: 'orders' }).waitFor()
  })

  await check(
    'security',
    'no other page changes anything through the console, or frames it',
    async () => {
      const topic = `${consoleUrl}/api/topics/orders`
      for (const origin of [allowed, foreign]) {
        await page.goto(origin)
        const request = {
          method: 'POST',
          mode: 'no-cors',
          credentials: 'include',
          body: '{}',
        } as const
        await page.evaluate(([to, init]) => fetch(to, init).then(() => true), [
          `${topic}/records`,
          request,
        ] as const)
      }
      const headers = { authorization: `Basic ${btoa('ann:secret')}` }
      equal((await (await fetch(topic, { headers })).json()).partitions[0].endOffset, 0)
      const refusal = page.waitForEvent('console', (message) =>
        /frame-ancestors/.test(message.text()),
      )
      await page.setContent(`<iframe src="${consoleUrl}"></iframe>`)
      await refusal
    },
  )

  await page.close()
  site.close()
  broker.child.kill('SIGTERM')
  equal((await broker.finish()).code, 0)
}
