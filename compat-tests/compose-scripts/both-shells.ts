// Runs a setup script in the real bash and under `--compose`, and returns the topics of each.
import { spawnSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { UsageError } from '../../src/cli/usage-error.ts'
import { planned } from '../../test/unit/cli/compose/planned.ts'

const TEXT_TOOLS =
  'bash echo cat grep sed awk cut tr sort uniq head wc seq xargs basename dirname env tee rm mkdir touch expr ls find date paste tac printf'
const TOOLS = ['kafka-topics', 'kafka-topics.sh', 'kafka-configs', 'kafka-configs.sh', 'rpk']
/** The programs that wait, or that ask whether a service is up. They succeed at once. */
const IDLE = ['sleep', 'nc', 'cub', 'curl', 'kafka-broker-api-versions', 'kafka-server-start']

export function programAt(name: string): string {
  const path = ['/usr/bin', '/bin'].map((folder) => join(folder, name)).find(existsSync)
  if (path === undefined) throw new Error(`${name} is not installed`)
  return path
}

/** Fills a folder with all the programs that the real bash gets. */
export function installStandIns(bin: string): void {
  mkdirSync(bin)
  const write = (name: string, text: string) =>
    writeFileSync(join(bin, name), `#!${programAt('bash')}\n${text}\n`, { mode: 0o755 })
  for (const name of TEXT_TOOLS.split(' ')) symlinkSync(programAt(name), join(bin, name))
  symlinkSync(programAt('bash'), join(bin, 'sh'))
  for (const name of TOOLS)
    write(name, readFileSync(new URL('stand-in.sh', import.meta.url), 'utf8'))
  for (const name of IDLE) write(name, 'exit 0')
  write('wget', 'exit 1')
  write('timeout', 'shift; exec "$@"')
  write('tail', `[ "$1" = -f ] || exec ${programAt('tail')} "$@"`)
}

function described(name: string, partitions: unknown, settings: readonly string[]): string {
  const lasts = new Map(settings.map((pair) => [pair.split('=')[0], pair]))
  return [name, partitions, ...[...lasts.values()].sort()].join(' ')
}

export type Files = Readonly<Record<string, string>>
export const VARIABLES = { BROKER: 'kafka:9092', LIST: 'orders:3,payments:2', EMPTY: '' }

/** Runs `words` in `folder`, which gets the files. */
export function topicsOfBash(
  folder: string,
  bin: string,
  files: Files,
  words = ['bash', 'setup.sh'],
  variables: Files = VARIABLES,
): string[] {
  const [work, topics] = [join(folder, 'work'), join(folder, 'topics')]
  for (const path of [work, topics]) mkdirSync(path, { recursive: true })
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(work, name)), { recursive: true })
    writeFileSync(join(work, name), text, { mode: 0o755 })
  }
  const env = { ...variables, PATH: bin, TOPICS_AT: topics, LC_ALL: 'C' }
  const how = { cwd: work, env, input: '', timeout: 60_000 }
  const { error } = spawnSync(join(bin, 'env'), words, how)
  if (error !== undefined && Reflect.get(error, 'code') !== 'EPIPE') throw error
  return readdirSync(topics)
    .map((name) => {
      const [partitions, ...settings] = readFileSync(join(topics, name), 'utf8').trim().split('\n')
      return described(name, partitions, settings)
    })
    .sort()
}

export function topicsIn({ topics }: Awaited<ReturnType<typeof planned>>): string[] {
  return topics
    .map(({ name, partitionCount, configs }) => {
      const settings = configs.map((it) => `${it.name}=${it.value}`)
      return described(name, partitionCount, settings)
    })
    .sort()
}

/** Resolves to the topics, or to the message with which the start fails. */
export async function topicsOfOttla(files: Files): Promise<string[] | string> {
  const setup = {
    ...{ image: 'apache/kafka', command: 'bash setup.sh', environment: VARIABLES },
    ...{ volumes: ['.:/work'], working_dir: '/work' },
  }
  const mounted = Object.entries(files).map(([name, text]) => [`/app/${name}`, Buffer.from(text)])
  const text = JSON.stringify({ services: { kafka: { image: 'apache/kafka' }, setup } })
  return planned(text, { files: Object.fromEntries(mounted) }).then(topicsIn, (error: unknown) => {
    if (error instanceof UsageError) return error.message
    throw error
  })
}
