import { pathToFileURL } from 'node:url'
import { chromium as playwright } from 'playwright-core'
import { print } from '../runner/check.ts'
import { chromium } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'

/** Starts Chromium, and a broker with a registry and a console that may write. */
export async function startConsole(suite: string) {
  const ottla: typeof import('../../src/embed/index.ts') = await import(
    new URL('index.js', pathToFileURL(ottlaMain)).href
  )
  const properties = { 'ottla.console.write': true }
  const broker = await ottla.startBroker({ console: true, schemaRegistry: true, properties })
  const browser = await playwright.launch({ executablePath: chromium(), args: ['--no-sandbox'] })
  print({ client: `${suite} in Chromium`, version: browser.version() })
  const close = async () => {
    await browser.close()
    await broker.close()
  }
  return { broker, browser, close }
}
