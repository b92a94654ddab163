import { doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { AS_ADMIN, blocksOf, PROPERTIES } from '../../test/operator/secured/site.ts'
import { check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { until } from '../servers/until.ts'
import { writeAndRead } from './docker.ts'
import { image } from './images.ts'

const root = fileURLToPath(new URL('../..', import.meta.url))
const NODES = ['localhost:9092', 'localhost:9093', 'localhost:9094']

/** Tests the compose files and the GitHub action that users copy. */
export async function recipes(): Promise<void> {
  await check('network', 'compose.yaml: the host can use the broker', () =>
    withCompose('compose.yaml', async (compose) => {
      await until('a healthy service', async () => /\(healthy\)/.test(await compose('ps')))
      await writeAndRead('localhost:9092')
    }),
  )

  await check('network', 'compose.cluster.yaml: records survive the loss of a node', () =>
    withCompose('compose.cluster.yaml', async (compose) => {
      const inside = ['exec', '-T', 'kafka-1']
      const server = 'kafka-1:19092'
      await compose(...inside, 'cub', 'kafka-ready', '-b', server, '3', '60')
      const create = ['kafka-topics', '--bootstrap-server', server, '--create', '--topic', 'orders']
      match(await compose(...inside, ...create), /Created topic orders/)
      await compose('kill', 'kafka-3')
      for (const node of NODES.slice(0, 2)) await writeAndRead(node)
    }),
  )

  await check('network', 'the GitHub action starts a broker that keeps running', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-action-'))
    const path = join(root, '.github/actions/setup')
    const [, command = ''] =
      /^ +run: (bash .+)$/m.exec(readFileSync(join(path, 'action.yml'), 'utf8')) ?? []
    const environment = {
      GITHUB_ACTION_PATH: path,
      GITHUB_ENV: join(folder, 'env'),
      GITHUB_OUTPUT: join(folder, 'output'),
      GITHUB_WORKSPACE: folder,
      RUNNER_TEMP: folder,
      PORT: '0',
      // A setting of the job's application, which no broker accepts.
      KAFKA_COMPRESSION_TYPE: 'none',
      OPTIONS: '--topic orders --set num.partitions=2',
    }
    await run('bash', ['-c', command], { environment })
    const [, address = ''] =
      /^KAFKA_BROKERS=(.+)$/m.exec(readFileSync(environment.GITHUB_ENV, 'utf8')) ?? []
    equal(readFileSync(environment.GITHUB_OUTPUT, 'utf8'), `brokers=${address}\n`)
    await writeAndRead(address)
    await run(process.execPath, [join(root, 'dist/main.js'), 'stop'], { folder })
    rmSync(folder, { recursive: true })
  })
}

/** Tests the compose file that goes with the guide to a secured cluster, on that page's files. */
export async function secureRecipe(): Promise<void> {
  await check(
    'security',
    'compose.secure.yaml: only a user can write, also after a restart',
    async () => {
      const folder = mkdtempSync(join(tmpdir(), 'ottla-compose-'))
      const [script, lines] = blocksOf('Certificates')
      writeFileSync(join(folder, 'certify.sh'), script)
      writeFileSync(join(folder, 'server.properties'), PROPERTIES)
      writeFileSync(join(folder, 'admin.properties'), blocksOf('A tenant')[0])
      const ottla = `ottla() { '${process.execPath}' '${root}/dist/main.js' "$@"; }`
      await run('sh', ['-ec', `${ottla}\n${lines}`], { folder })
      const file = join(folder, 'compose.secure.yaml')
      copyFileSync(join(root, 'deploy/docker/compose.secure.yaml'), file)
      await withCompose(file, async (compose) => {
        const areHealthy = async () => (await compose('ps')).match(/\(healthy\)/g)?.length === 3
        const inside = (line: string) => compose('exec', '-T', 'kafka-1', ...line.split(' '))
        await until('three healthy services', areHealthy)
        await inside(`ottla produce orders --value tea ${AS_ADMIN}`)
        await rejects(
          inside(`ottla produce orders --value x ${AS_ADMIN} -X sasl.password=x`),
          /credentials/,
        )
        await compose('restart')
        await until('three healthy services', areHealthy)
        equal(await inside(`ottla consume orders --from start --exit ${AS_ADMIN}`), 'tea\n')
        doesNotMatch(await compose('logs'), /anybody|port is open/)
      }).finally(() => rmSync(folder, { recursive: true }))
    },
  )
}

type Compose = (...words: readonly string[]) => Promise<string>

async function withCompose(file: string, use: (compose: Compose) => Promise<void>): Promise<void> {
  const project = [
    '--project-name',
    `ottla-${process.pid}`,
    '--file',
    resolve(root, 'deploy/docker', file),
  ]
  const program = await composeProgram()
  const compose: Compose = async (...words) => {
    const [command = '', ...first] = program
    const environment = {
      OTTLA_IMAGE: image,
      OWNER: String(process.getuid?.()),
      ADMIN_PASSWORD: 'ADMIN_PASSWORD',
      NODE_PASSWORD: 'NODE_PASSWORD',
    }
    const { stdout } = await run(command, [...first, ...project, ...words], { environment })
    return stdout.toString()
  }
  try {
    await compose('up', '--detach')
    await use(compose)
  } finally {
    await compose('down', '--volumes')
  }
}

/** Returns the compose plugin, or the separate program of older engines. */
async function composeProgram(): Promise<readonly string[]> {
  const plugin = ['docker', 'compose'] as const
  return run(plugin[0], [plugin[1], 'version']).then(
    () => plugin,
    () => ['docker-compose'],
  )
}
