import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { CONNECTOR, call, must, SECRETS, textsIn } from '../../secrets.ts'
import { OttlaProcess } from '../cli/process.ts'
import { newFolder, ONE, TWO } from './secret-helpers.ts'

it('the process of the services and a worker without a broker use the keys', async () => {
  const folder = newFolder()
  const run = (line: string, variables: Record<string, string> = {}) => {
    const command = new OttlaProcess(line.split(' '), folder, variables)
    onTestFinished(async () => {
      command.process.kill()
      await command.end()
    })
    return command
  }
  writeFileSync(join(folder, 'keys'), `${ONE}\r\n`)
  const serve = 'serve --port 0 --data-dir data --set ottla.connect.port=0'
  const broker = run(serve, { OTTLA_SECRETS_KEYS_FILE: 'keys' })
  const ready = (await broker.ready()) as { addresses: string[]; connect?: string }
  await must('POST', `${ready.connect}/connectors`, CONNECTOR)
  expect(textsIn(folder, [SECRETS.connector, 'job/'])).toEqual(['job/'])

  const worker = `connect --port 0 -b ${ready.addresses[0]}`
  const shopAt = async (command: OttlaProcess) =>
    call('GET', `${(await command.prints(/--service (\S+)\n/))[1]}/connectors/shop`)
  expect((await shopAt(run(worker))).text).toContain('and this node has none')
  const rotating = run(worker, { OTTLA_SECRETS_KEYS: `${TWO},${ONE}` })
  expect(await shopAt(rotating)).toMatchObject({ status: 200 })
  await rotating.prints(/need no key but the first|restart it too/)
  expect((await call('GET', `${ready.connect}/connectors/shop`)).text).toContain('needs the key')
  expect(broker.stdout + rotating.stdout).not.toContain(ONE)
})
