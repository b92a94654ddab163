// The console over TLS, with a password and with a client certificate.
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { check } from '../runner/check.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'
import { createAndProduce } from './everyday.ts'
import { requireGoodLooks } from './looks.ts'
import { launch, press, visiting } from './visit.ts'

const AUTHORIZER = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer'
/** The server's certificate is self-signed. */
const TRUSTING = { ignoreHTTPSErrors: true }

const folder = mkdtempSync(join(tmpdir(), 'ottla-logins-'))
const at = (name: string) => join(folder, name)
const browser = await launch("the console's logins")

async function serve(words: readonly string[], ...settings: string[]) {
  const broker = new Command(process.execPath, [
    ...[ottlaMain, 'serve', '--memory', '--with=console', '--write', '--topic=orders', ...words],
    ...[AUTHORIZER, 'ottla.console.port=0', ...settings].map((each) => `--set=${each}`),
  ])
  const ready = await until('the broker is ready', () => {
    if (broker.child.exitCode !== null) throw new Error(broker.complaints + broker.printed)
    return /^.*"ready"\}$/m.exec(broker.printed)?.[0]
  })
  const url: string = JSON.parse(ready).console
  equal(new URL(url).protocol, 'https:')
  const logs = (user: string, action: string) =>
    until(`the log has ${action}`, () =>
      broker.printed.split('\n').some((line) => line.includes(user) && line.includes(action)),
    )
  return { broker, url, logs }
}

/** Answers the next prompts for a password as a person would, and cancels all after those. */
async function typing(page: Page, ...logins: (readonly [username: string, password: string])[]) {
  const session = await page.context().newCDPSession(page)
  const prompts = { count: 0, logins }
  // The page may be closed while it has a request.
  const ignore = () => undefined
  session.on('Fetch.requestPaused', ({ requestId }) => {
    session.send('Fetch.continueRequest', { requestId }).catch(ignore)
  })
  session.on('Fetch.authRequired', ({ requestId }) => {
    const [username, password = ''] = prompts.logins.shift() ?? []
    prompts.count++
    const authChallengeResponse =
      username === undefined
        ? ({ response: 'CancelAuth' } as const)
        : ({ response: 'ProvideCredentials', username, password } as const)
    session.send('Fetch.continueWithAuth', { requestId, authChallengeResponse }).catch(ignore)
  })
  await session.send('Fetch.enable', { handleAuthRequests: true })
  return prompts
}

async function checkPasswords(): Promise<void> {
  const users = ['admin', 'ann'].map((user) => `--user=${user}:sécret`)
  const words = ['--host=127.0.0.1', '--port=0', '--tls', ...users]
  const { broker, url, logs } = await serve(words, 'super.users=User:admin')
  const scene = (test: string, act: (page: Page) => Promise<void>) =>
    check('security', test, () => visiting(browser, 'about:blank', act, TRUSTING))

  await scene('a refused login gets a page, which leads to the next attempt', async (page) => {
    const prompts = await typing(page, ['admin', 'wrong'])
    await page.goto(url)
    await page.getByRole('heading', { name: 'You are not logged in' }).waitFor()
    await requireGoodLooks(page, 'refused')
    prompts.logins.push(['admin', 'sécret'])
    await page.getByRole('link', { name: 'Log in' }).click()
    await page.getByRole('heading', { name: 'Overview' }).waitFor()
  })

  await scene('a user works over TLS and logs out, and another logs in', async (page) => {
    const prompts = await typing(page, ['admin', 'sécret'])
    await createAndProduce(page, url, 'by-password')
    await logs('"User:admin"', 'console: produce a record')
    await requireGoodLooks(page, 'logged-in')
    await press(page, 'Log out')
    await page.getByRole('heading', { name: 'You are logged out' }).waitFor()
    equal(prompts.count, 1)
    equal((await page.goto(`${url}/api/topics`))?.status(), 401)
    await page.goto(url)
    await page.getByRole('heading', { name: 'You are not logged in' }).waitFor()
    prompts.logins.push(['ann', 'sécret'])
    await page.getByRole('link', { name: 'Log in' }).click()
    await page.getByRole('banner').getByText('ann', { exact: true }).waitFor()
    await page.getByRole('link', { name: 'Topics', exact: true }).click()
    await page.getByText('There is nothing here that you may see.').waitFor()
  })
  await broker.end()
}

function makeCertificate(name: string, ...more: string[]): void {
  execFileSync(
    'openssl',
    [
      ...['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', '-subj', `/CN=${name}`],
      ...['-keyout', at(`${name}.key`), '-out', at(`${name}.pem`), ...more],
    ],
    { stdio: 'ignore' },
  )
}

async function checkCertificates(): Promise<void> {
  makeCertificate('server', '-addext', 'subjectAltName=IP:127.0.0.1')
  for (const name of ['admin', 'ann', 'stranger']) makeCertificate(name)
  const joined = (store: string, ...files: string[]) => {
    writeFileSync(at(store), files.map((file) => readFileSync(at(file), 'utf8')).join(''))
    return at(store)
  }
  const { broker, url, logs } = await serve(
    [],
    ...['listeners=SSL://127.0.0.1:0', 'ssl.client.auth=required', 'super.users=User:CN=admin'],
    ...['ssl.keystore.type=PEM', 'ssl.truststore.type=PEM'],
    `ssl.keystore.location=${joined('keys.pem', 'server.key', 'server.pem')}`,
    `ssl.truststore.location=${joined('trusted.pem', 'admin.pem', 'ann.pem')}`,
  )
  const visitAs = (name: string | undefined, act: (page: Page) => Promise<void>) => {
    const own = { origin: url, certPath: at(`${name}.pem`), keyPath: at(`${name}.key`) }
    return visiting(browser, 'about:blank', act, {
      ...TRUSTING,
      ...(name !== undefined && { clientCertificates: [own] }),
    })
  }

  await check('security', 'a certificate is a login, with the rights of its subject', async () => {
    await visitAs('admin', async (page) => {
      await createAndProduce(page, url, 'by-certificate')
      await page.getByRole('banner').getByText('CN=admin').waitFor()
      equal(await page.getByRole('button', { name: 'Log out' }).count(), 0)
      await logs('"User:CN=admin"', 'console: produce a record')
    })
    await visitAs('ann', async (page) => {
      await page.goto(`${url}/#/topics`)
      await page.getByText('There is nothing here that you may see.').waitFor()
      await page.goto(`${url}/#/topics/by-certificate`)
      await page.getByText('you may not describe the topic by-certificate').waitFor()
    })
  })

  await check('security', 'without a trusted certificate, nothing is shown', async () => {
    await visitAs(undefined, (page) => rejects(page.goto(url), /net::ERR_/))
    await visitAs('stranger', async (page) => {
      const [outcome] = await Promise.allSettled([page.goto(`${url}/api/session`)])
      deepEqual(outcome.status === 'fulfilled' && outcome.value?.ok(), false)
    })
  })
  await broker.end()
}

await checkPasswords()
await checkCertificates()
await browser.close()
rmSync(folder, { recursive: true })
