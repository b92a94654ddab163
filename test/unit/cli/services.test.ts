import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { usualPortOfNode } from '../../../src/launch/service-settings.ts'
import { SERVICES } from '../../../src/launch/table.ts'
import { HOST } from '../../host.ts'
import { httpRequest } from '../../raw-http.ts'
import { OttlaProcess } from './process.ts'

const SERVE = ['serve', '--memory', '--host', HOST, '-p', '0']

function ottla(args: readonly string[], variables = {}, directory = '.') {
  const running = new OttlaProcess(args, directory, variables)
  onTestFinished(async () => {
    running.process.kill('SIGKILL')
    await running.end()
  })
  return running
}

async function ready(options: readonly string[], variables = {}) {
  const [line] = await ottla([...SERVE, ...options], variables).prints(/^\{.*"msg":"ready"\}$/m)
  return JSON.parse(line)
}

describe('--with', () => {
  it('starts services, and the banner lists them', async () => {
    const running = ottla([...SERVE, '--with', 'console,registry', '--log-format', 'pretty'])
    const [, registry, page] = await running.prints(
      /registry (http\S+) .*\n +console +(http\S+) .*\n/,
    )
    expect(await (await fetch(`${registry}/subjects`)).json()).toEqual([])
    expect(await (await fetch(page!)).text()).toContain('<title>')
  })

  it('is OTTLA_WITH in the environment', async () => {
    const fields = await ready([], { OTTLA_WITH: 'console' })
    expect([fields.schemaRegistry, typeof fields.console]).toEqual([undefined, 'string'])
  })

  it.each([SERVE, ['cluster', '--memory', '--base-port', '0']])(
    'refuses an unknown name in %s',
    async (...command) => {
      const directory = mkdtempSync(join(tmpdir(), 'ottla-with-'))
      onTestFinished(() => rmSync(directory, { recursive: true }))
      const { code, stderr } = await ottla([...command, '--with', 'registri'], {}, directory).end()
      expect(stderr).toMatch(/^ottla: --with: registri is not a service.*registry.*\n$/)
      expect(code).toBe(1)
    },
  )

  it('gives the program of ottla run the addresses', async () => {
    const code = `Promise.all(['SCHEMA_REGISTRY_URL', 'OTTLA_CONSOLE_URL', 'OTTLA_HTTP_URL'].map((name) =>
      fetch(process.env[name]).then((response) => response.text().then(() => response.status))))
      .then((all) => console.log(all.join()))`
    const args = ['run', '--with', 'registry,console,http', '--', process.execPath, '-e', code]
    expect((await ottla(args).end()).stdout).toBe('200,200,200\n')
  })

  it('starts them on each node of a cluster, whose status lists them', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'ottla-with-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const options = ['--nodes', '2', '--in-process', '--memory', '--host', HOST, '--base-port', '0']
    const cluster = ottla(['cluster', ...options, '--with', 'registry'], {}, directory)
    const [, first, second] = await cluster.prints(/^registry: (\S+),(\S+)\nready/m)
    await fetch(`${first}/subjects/a/versions`, { method: 'POST', body: '{"schema":"\\"int\\""}' })
    expect(await (await fetch(`${second}/subjects`)).json()).toEqual(['a'])
    const { stdout } = await ottla(['cluster', 'status', '-o', 'json'], {}, directory).end()
    expect(JSON.parse(stdout).nodes[1].services).toEqual({ registry: second })
  })

  it('gives no two services of a local cluster the same usual port', () => {
    const ports = [0, 1, 2, 3, 4].flatMap((id) => SERVICES.map((row) => usualPortOfNode(row, id)))
    expect(ports.slice(0, 2)).toEqual([8081, 8080])
    expect(new Set(ports).size).toBe(ports.length)
  })
})

it('only the process of the services loads them', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-loaded-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const preload = `
    import { createRequire } from 'node:module'
    const require = createRequire('/')
    process.on('exit', () => {
      if (!Object.keys(require.cache).some((path) => /services(-process)?.js$/.test(path))) return
      require('node:fs').writeFileSync(require('node:path').basename(process.argv[1]), '')
    })`
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(preload)}`
  const loaders = async (...options: string[]) => {
    await ottla(
      ['run', ...options, '--', process.execPath, '-v'],
      { NODE_OPTIONS },
      directory,
    ).end()
    return readdirSync(directory)
  }
  expect(await loaders()).toEqual([])
  expect(await loaders('--with', 'console')).toEqual(['services-main.js'])
})

describe('every HTTP port', () => {
  const ALL = ['--with=registry,console,http', '--admin-port=0', '--set=ottla.metrics.port=0']
  const statuses = async (fields: Record<string, string>, headers: Record<string, string>) => {
    const { schemaRegistry, console: page, http, admin, metrics } = fields
    const urls = [schemaRegistry!, page!, http!, `${admin}/v1/test/clock`, metrics!]
    const responses = await Promise.all(urls.map((url) => httpRequest(url, { headers })))
    return [...new Set(responses.map(({ status }) => status))]
  }

  it('refuses foreign origins and hosts, but those of the settings', async () => {
    const fields = await ready(ALL, {
      OTTLA_HTTP_ALLOWED_ORIGINS: 'http://app.test:3000',
      OTTLA_HTTP_ALLOWED_HOSTS: 'proxy.test',
    })
    expect(await statuses(fields, {})).toEqual([200])
    expect(await statuses(fields, { origin: 'http://other.test' })).toEqual([403])
    expect(await statuses(fields, { host: 'other.test' })).toEqual([421])
    expect(await statuses(fields, { origin: 'http://app.test:3000' })).toEqual([200])
    expect(await statuses(fields, { host: 'proxy.test' })).toEqual([200])
  })

  it.each([
    ['origins', 'localhost:3000', 'is not an origin'],
    ['origins', 'http://app.test/page', 'is not an origin'],
    ['hosts', 'http://proxy.test', 'is not a host name'],
  ])('refuses to allow the %s %s', async (kind, value, reason) => {
    const { stderr } = await ottla([...SERVE, `--set=ottla.http.allowed.${kind}=${value}`]).end()
    expect(stderr).toContain(`has ${value}, which ${reason}`)
  })
})
