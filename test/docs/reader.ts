import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, vi } from 'vitest'
import { pack, TIMEOUT_MS } from '../package/project.ts'
import { ShellCommand } from './shell.ts'
import { type Step, USUAL_ADDRESS } from './steps.ts'

/** The pages use fixed ports, where the developer may have a broker. These options move them. */
const SERVERS = [
  ['ottla serve --with console', '--port 0 --set ottla.console.port=0'],
  ['ottla serve --set ottla.metrics.port', '--port 0 --set ottla.metrics.port=0'],
  ['ottla serve', '--port 0'],
  ['ottla cluster --nodes', '--base-port 0'],
] as const
const READY = /^(ready after .*|.*"msg":"ready"\})\n/m
const ADDRESS = /127\.0\.0\.1:\d+/
/** `.ci/run` begins with it, in the checkout itself. */
const IN_THE_CLONE = 'npm ci'

/** Does what a page says, in one terminal for the broker and one for all else. */
export async function follow(
  steps: readonly Step[],
  folder: string,
  given: Record<string, string>,
): Promise<void> {
  expect(steps).not.toEqual([])
  const variables = { ...given }
  let cwd = folder
  let server: ShellCommand | undefined
  // Nothing listens on port 0: a command that comes before the broker fails.
  let address = '127.0.0.1:0'
  for (const step of steps) {
    if ('file' in step) {
      writeFileSync(join(cwd, step.file), step.content.replaceAll(USUAL_ADDRESS, address))
      continue
    }
    const line = step.command.replaceAll(USUAL_ADDRESS, address)
    const [start, anyPort] = SERVERS.find(([words]) => line.startsWith(words)) ?? []
    if (start !== undefined && line.includes(' --detach')) {
      await new ShellCommand(`${line} ${anyPort}`, cwd, variables).output()
    } else if (start !== undefined) {
      await server?.signal('SIGINT')
      server = new ShellCommand(`${line.split(' #')[0]} ${anyPort}`, cwd, variables)
      address = await addressOf(server)
    } else if (line.startsWith('cd ')) {
      cwd = join(cwd, line.slice('cd '.length))
    } else if (line.startsWith('export PATH=')) {
      variables['PATH'] = await new ShellCommand(
        `${line}; printf %s "$PATH"`,
        cwd,
        variables,
      ).output()
    } else if (line === 'npm pack') {
      await pack(cwd)
    } else if (line !== IN_THE_CLONE) {
      // The variable stands for the usual address. A run has its own broker, and would refuse it.
      const usual = line.startsWith('ottla run ') ? {} : { KAFKA_BROKERS: address }
      const command = new ShellCommand(line, cwd, { ...variables, ...usual })
      const output = await command.output()
      if (step.output !== undefined) expect(output, line).toBe(step.output)
    }
  }
  await server?.signal('SIGINT')
}

function addressOf(server: ShellCommand): Promise<string> {
  return vi.waitUntil(
    () => {
      server.assertRunning()
      return READY.exec(server.stdout)?.[0].match(ADDRESS)?.[0]
    },
    { timeout: TIMEOUT_MS },
  )
}
