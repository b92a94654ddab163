import { isObject, type JsonObject, parsedJson } from '../../../base/json/json.ts'
import { NOT_STOPPED } from '../../../base/known-phrases.ts'
import type { Config } from '../../../services/connect/plugins/definition.ts'
import type {
  InfoData,
  KeyData,
  PluginData,
  StatusData,
} from '../../../services/connect/rest/data.ts'
import { ottla } from '../../../services/notices/notice.ts'
import type { OptionTable } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { textIn } from '../input/open-input.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { ClientCommand, Command } from './command.ts'
import { type ConnectApi, connectApi, Refused, serviceOption } from './connector-calls.ts'
import { create, type Run, update, validate } from './connector-changes.ts'
import {
  descriptionOutput,
  keysOutput,
  listOutput,
  offsetsOutput,
  pluginsOutput,
} from './connector-output.ts'
import { outcomeOf } from './connector-watch.ts'
import { done } from './output.ts'

const MANY = Number.POSITIVE_INFINITY
const fileOption: OptionTable = {
  file: { short: 'f', argument: 'FILE', doc: 'the config, as JSON or properties; - for stdin' },
}
const waitOption: OptionTable = { wait: { doc: 'show the snapshot of a source until it ends' } }

const describe: Run = async (api, options) => {
  const [name = ''] = options.words
  const status = await api.about<StatusData>(name, 'GET', '/status')
  const orNone = (error: unknown) => {
    if (error instanceof Refused && error.status === 403) return {}
    throw error
  }
  const [all, config, topics] = await Promise.all([
    api.all(),
    api.about<Config>(name, 'GET', '/config').catch(orNone),
    api.about<Record<string, { topics: string[] }>>(name, 'GET', '/topics').catch(orNone),
  ])
  return descriptionOutput(
    all.find((each) => each.status.name === name) ?? { status },
    options.has('show-secrets') ? config : await withoutSecrets(api, config),
    Object.values(topics).flatMap((each) => each.topics),
  )
}

const keysOf = (api: ConnectApi, plugin: string) =>
  api.call<KeyData[]>('GET', `/connector-plugins/${encodeURIComponent(plugin)}/config`)

/** Only the worker knows the passwords of a class that Ottla lacks, and an old one does not tell. */
async function withoutSecrets(api: ConnectApi, config: Config): Promise<Config> {
  const { shownConfig } = await import('../../../services/connect/validation/shown-config.ts')
  const plugin = config['connector.class']?.trim()
  const declared = plugin ? await keysOf(api, plugin).catch(unlessRefused) : []
  return shownConfig(config, {}, declared)
}

function unlessRefused(error: unknown): undefined {
  if (!(error instanceof Refused)) throw error
}

const offsets: Run = async (api, options, context) => {
  const [name = ''] = options.words
  const path = options.one('set')
  if (path !== undefined && options.has('reset')) {
    throw new UsageError('--set and --reset exclude each other')
  }
  const change = (method: string, json?: JsonObject) =>
    api.about(name, method, '/offsets', json).catch((error: unknown) => {
      if (!(error instanceof Refused && error.message.includes(NOT_STOPPED))) throw error
      throw new ToolFailure(`only a stopped connector can change: ${ottla('connector stop', name)}`)
    })
  if (options.has('reset')) return done(`reset the offsets of ${name}`, await change('DELETE'))
  if (path === undefined) return offsetsOutput(await api.about(name, 'GET', '/offsets'))
  const json = parsedJson(await textIn(path, context))
  if (!isObject(json)) throw new ToolFailure(`${path} is not JSON as this prints it with -o json`)
  return done(`changed the offsets of ${name}`, await change('PATCH', json))
}

const ONLY_BY_RESET =
  'this worker takes a snapshot only of all tables, after a reset of the offsets. That loses the ' +
  'changes that it has not sent, such as the events of an outbox; see docs/guides/postgres-snapshots.md'

/** A worker stops the connector for some requests, and may crash before it has resumed it. */
function mayBeStopped(error: unknown): never {
  if (!(error instanceof ToolFailure) || (error instanceof Refused && error.status < 500))
    throw error
  throw new ToolFailure(
    `${error.message}\n  the connector may be stopped; resume it, and try again`,
  )
}

const snapshot: Run = async (api, options, context) => {
  const [name = '', ...tables] = options.words
  const { type, config } = await api.about<InfoData>(name, 'GET')
  if (type !== 'source') {
    throw new ToolFailure(`${name} is not a source; name the connector that writes its topics`)
  }
  if (/^(no_data|never)$/i.test(config['snapshot.mode']?.trim() ?? '')) {
    const update = ottla('connector update', name, 'snapshot.mode=initial')
    throw new ToolFailure(`the snapshot.mode of ${name} allows no snapshot: ${update}`)
  }
  const viaReset = async (error: unknown) => {
    if (!(error instanceof Refused && [404, 405].includes(error.status))) throw error
    if (tables.length > 0 || /debezium|postgres/i.test(config['connector.class'] ?? '')) {
      throw new Refused(error.status, ONLY_BY_RESET)
    }
    await api.about(name, 'PUT', '/stop')
    await api.about(name, 'DELETE', '/offsets').finally(() => api.about(name, 'PUT', '/resume'))
  }
  await api.about(name, 'POST', '/snapshot', { tables }).catch(viaReset).catch(mayBeStopped)
  const change = { name, what: `began a snapshot of ${name}`, isResumed: true }
  return outcomeOf(api, { ...change, waitsForSnapshot: options.has('wait') }, context)
}

const accept: Run = async (api, { words: [name = '', ...subjects] }, context) => {
  await api.about(name, 'POST', '/accept', { subjects }).catch(mayBeStopped)
  const what = `accepted the past harm to ${subjects.join(', ') || name}`
  return outcomeOf(api, { name, what, waitsForSnapshot: false }, context)
}

const plugins: Run = async (api, { words: [name] }) =>
  name === undefined
    ? pluginsOutput(await api.call<PluginData[]>('GET', '/connector-plugins?connectorsOnly=false'))
    : keysOutput(await keysOf(api, name))

export const command: ClientCommand = {
  examples: [
    ['ottla connector create shop.json --wait', 'start it, and follow its snapshot'],
    ['ottla connector describe shop', 'state, progress, and the cause of a failure'],
    ['ottla connector update shop errors.tolerance=all', ''],
    ['ottla connector list --service connect.example.com:8083', 'also of Kafka Connect'],
  ],
  commands: {
    create: verb('FILE [KEY=VALUE…]', [0, MANY], 'check a connector, and start it', create, {
      ...fileOption,
      stopped: { doc: 'do not start it, as to set its offsets first' },
      ...waitOption,
    }),
    list: verb('', [0, 0], 'list connectors', async (api) => listOutput(await api.all())),
    describe: verb('CONNECTOR', [1, 1], 'show its state, progress and config', describe, {
      'show-secrets': { doc: 'also print passwords' },
    }),
    update: verb('CONNECTOR [KEY=VALUE…]', [1, MANY], 'change keys, or the whole config', update, {
      ...fileOption,
      unset: { argument: 'KEY', doc: 'remove a key; repeatable' },
      ...waitOption,
    }),
    pause: halting('PUT', '/pause', 'paused', 'suspend a connector'),
    resume: starting('PUT', '/resume', 'resumed', 'go on after pause or stop'),
    stop: halting('PUT', '/stop', 'stopped', 'end its task, so that its offsets can be changed'),
    restart: starting('POST', '/restart?includeTasks=true', 'restarted', 'restart its task', {
      'only-failed': { doc: 'only if it has failed, and without ending its other notices' },
    }),
    snapshot: verb(
      'CONNECTOR [TABLE…]',
      [1, MANY],
      'let a source send these tables again, or all',
      snapshot,
      waitOption,
    ),
    accept: verb('CONNECTOR [TABLE|TOPIC…]', [1, MANY], 'end notices about past harm', accept),
    adopt: starting('POST', '/adopt', 'adopted', 'become its owner, whose permissions it has'),
    delete: halting('DELETE', '', 'deleted', 'delete a connector, but not what it has written'),
    offsets: verb('CONNECTOR', [1, 1], "show or change a connector's offsets", offsets, {
      reset: { doc: 'delete the offsets, so that the connector starts over' },
      set: { argument: 'FILE', doc: 'offsets as -o json prints them; - for stdin' },
    }),
    validate: verb('FILE [KEY=VALUE…]', [0, MANY], 'check a config', validate, fileOption),
    plugins: verb('[CLASS]', [0, 1], 'list the plugins, or the keys of one', plugins),
  },
}

function verb(
  words: string,
  wordCount: Command['wordCount'],
  summary: string,
  run: Run,
  own: OptionTable = {},
): Command {
  return {
    words,
    wordCount,
    summary,
    options: { ...own, ...serviceOption },
    run: async (client, options, context) =>
      run(await connectApi(client, options, context), options, context),
  }
}

function halting(method: string, part: string, past: string, summary: string): Command {
  return verb('CONNECTOR', [1, 1], summary, async (api, { words: [name = ''] }) => {
    await api.about(name, method, part)
    return done(`${past} ${name}`, { [past]: [name] })
  })
}

function starting(
  method: string,
  part: string,
  past: string,
  summary: string,
  own: OptionTable = {},
): Command {
  const run: Run = async (api, options, context) => {
    const [name = ''] = options.words
    await api.about(name, method, options.has('only-failed') ? `${part}&onlyFailed=true` : part)
    const change = { name, what: `${past} ${name}`, waitsForSnapshot: options.has('wait') }
    return outcomeOf(api, { ...change, isResumed: part === '/resume' }, context)
  }
  return verb('CONNECTOR', [1, 1], summary, run, { ...own, ...waitOption })
}
