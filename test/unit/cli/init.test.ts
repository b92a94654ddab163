import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { HOST } from '../../host.ts'
import { folderWith } from '../embed/init/files.ts'
import { built, OttlaProcess } from './process.ts'

const HEALTH_CHECK = fileURLToPath(
  new URL('../../../deploy/docker/bin/healthcheck', import.meta.url),
)
const RECORDS = 'records: [{ topic: t, values: [a, b] }]'
const USERS = 'users: [{ username: ann, password: secret }]'
const OTTLA = `"${process.execPath}" "${built}"`
const CONSUME = `${OTTLA} consume t --from start --exit -f '%o %v\\n'`

function ottla(args: readonly string[], folder: string, variables = {}) {
  const running = new OttlaProcess(args, folder, variables)
  onTestFinished(async () => {
    running.process.kill('SIGKILL')
    await running.end()
  })
  return running
}

function run(init: string, options: readonly string[], script: string) {
  const path = folderWith({ 'init.yaml': init })
  const args = ['run', '--host', HOST, ...options, '--', 'sh', '-c', script]
  return ottla(args, path('.'), { OTTLA_INIT: 'init.yaml' }).end()
}

it('three nodes load a file once, and their program does not get OTTLA_INIT', async () => {
  const ended = await run(RECORDS, ['--nodes', '3'], `echo "[$OTTLA_INIT]"; ${CONSUME}`)
  expect(ended).toEqual({ code: 0, stdout: '[]\n0 a\n1 b\n', stderr: '' })
})

it('users switch logins on, and ottla run shows warnings', async () => {
  const login = '-X security.protocol=SASL_PLAINTEXT -X sasl.username=ann -X sasl.password=secret'
  const init = `${RECORDS}\n${USERS}\ntopics: [{ name: t, partitions: 2 }]`
  const { stdout, stderr } = await run(init, ['--topic', 't'], `${CONSUME} ${login}`)
  expect(stdout).toBe('0 a\n1 b\n')
  expect(stderr).toMatch(/^ottla: warning: init.yaml line 3: the topic t exists, so it does not/)
})

it('nodes that share their listener with clients refuse users', async () => {
  const { code, stdout, stderr } = await run(USERS, ['--nodes', '3'], 'echo started')
  expect([code, stdout]).toEqual([1, ''])
  expect(stderr).toMatch(/^ottla: init.yaml line 1: the users cannot log in: .*\n$/)
})

it('ottla cluster shows why its nodes refuse a file', async () => {
  const path = folderWith({ 'init.yaml': 'topic: []' })
  const args = ['cluster', '--nodes', '1', '--memory', '--base-port', '0', '--init', 'init.yaml']
  const { code, stdout } = await ottla(args, path('.')).end()
  expect(stdout).toContain('node 0 says: init.yaml line 1: unknown key topic')
  expect(code).toBe(1)
})

it('a broker is healthy and ready only with its data', async () => {
  const path = folderWith({ 'good.yaml': RECORDS, 'bad.yaml': 'records: [{ topic: t, file: x }]' })
  const env = { OTTLA_LOADING_FILE: path('loading') }
  const options = ['--memory', '--host', HOST, '--port', '0', '--ready-file', 'ready']
  const serve = (file: string) => ottla(['serve', ...options, '--init', file], path('.'), env)
  const good = serve('good.yaml')
  const { addresses } = await good.ready()
  expect(good.stdout).toMatch(/"records":2,"msg":"initial records loaded".*"msg":"ready"/s)
  const health = () =>
    spawnSync(HEALTH_CHECK, addresses, { env: { ...process.env, ...env } }).status
  expect(health()).toBe(0)
  // A load that does not end leaves the file that the health check looks for.
  const { code, stderr } = await serve('bad.yaml').end()
  expect([code, health(), existsSync(path('ready'))]).toEqual([1, 1, false])
  expect(stderr).toBe('ottla: bad.yaml line 1: cannot read x: no such file or directory\n')
})
