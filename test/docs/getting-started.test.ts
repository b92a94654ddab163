import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { pack, TIMEOUT_MS } from '../package/project.ts'
import { readPage } from './markdown.ts'
import { ShellCommand } from './shell.ts'
import { stepsOf } from './steps.ts'

// The page uses port 9092, where the developer may have a broker. So the test moves the broker and
// its clients with two variables, and leaves the commands as they are.
const ANY_PORT = { KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:0' }
const READY = /^\{.*"msg":"ready"\}$/m

async function addressOf(broker: ShellCommand): Promise<string> {
  const line = await vi.waitUntil(
    () => {
      broker.assertRunning()
      return READY.exec(broker.stdout)?.[0]
    },
    { timeout: TIMEOUT_MS },
  )
  return JSON.parse(line).addresses[0]
}

it('docs/getting-started.md works as written', { timeout: TIMEOUT_MS }, async () => {
  const home = mkdtempSync(join(tmpdir(), 'ottla-getting-started-'))
  onTestFinished(() => rmSync(home, { recursive: true }))
  const [clone, project] = [join(home, 'ottla'), join(home, 'shop')]
  mkdirSync(clone)
  mkdirSync(project)
  await pack(clone)

  let broker: ShellCommand | undefined
  // Nothing listens on port 0: a command that comes before the broker fails.
  let address = '127.0.0.1:0'
  let compared = 0
  for (const step of stepsOf(readPage('docs/getting-started.md'))) {
    if ('file' in step) {
      writeFileSync(join(project, step.file), step.content)
    } else if (step.command.startsWith('npx ottla serve')) {
      await broker?.signal('SIGINT')
      broker = new ShellCommand(step.command, project, ANY_PORT)
      address = await addressOf(broker)
    } else {
      const command = new ShellCommand(step.command, project, { KAFKA_BROKERS: address })
      const output = await command.output()
      if (step.output === undefined) continue
      expect(output, step.command).toBe(step.output)
      compared++
    }
  }
  expect(compared).toBeGreaterThan(0)
})
