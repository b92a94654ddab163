/** The verbs of `ottla connector` that take a config. */
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import { pairsOf } from './command.ts'
import { type ConnectApi, isSame, Refused } from './connector-calls.ts'
import { type ConnectorFile, readConnectorFile } from './connector-file.ts'
import { outcomeOf } from './connector-watch.ts'
import { done, type Output } from './output.ts'

export type Run = (api: ConnectApi, options: ParsedOptions, context: ToolContext) => Promise<Output>

export const create: Run = async (api, options, context) => {
  const { name, config, initialState } = await givenConnector(options, context)
  const existing = await api.configOf(name)
  if (existing !== undefined && !isSame(existing, config)) {
    throw new ToolFailure(
      `there is a different connector ${name}; ottla connector update changes it`,
    )
  }
  const state = options.has('stopped') ? 'STOPPED' : initialState
  if (existing === undefined) {
    await api.call('POST', '/connectors', { name, config, initial_state: state })
  }
  const what = existing === undefined ? `created ${name}` : `${name} exists already`
  return outcomeOf(api, { name, what, waitsForSnapshot: options.has('wait') }, context)
}

export const update: Run = async (api, options, context) => {
  const [name = '', ...words] = options.words
  const path = options.one('file')
  const unset = options.all('unset')
  if (path === undefined && words.length + unset.length === 0) {
    throw new UsageError('expected a name, and KEY=VALUE, --unset KEY or -f FILE')
  }
  const changes = pairsOf(words)
  const file = path === undefined ? undefined : await readConnectorFile(path, context)
  const existing = await api.about<ConnectorFile['config']>(name, 'GET', '/config')
  const kept = Object.entries(file?.config ?? existing).filter(([key]) => !unset.includes(key))
  const config = Object.fromEntries([...kept, ...changes, ['name', name]])
  const missing = unset.find((key) => !Object.hasOwn(file?.config ?? existing, key))
  if (missing !== undefined) throw new ToolFailure(`${name} has no key ${missing}`)
  if (isSame(existing, config)) return done(`${name} has this config already`, { name })
  const patch = Object.fromEntries([...unset.map((key) => [key, null]), ...changes])
  await api.about(name, file ? 'PUT' : 'PATCH', '/config', file ? config : patch)
  const waitsForSnapshot = options.has('wait')
  return outcomeOf(api, { name, what: `updated ${name}`, waitsForSnapshot }, context)
}

export const validate: Run = async (api, options, context) => {
  const { config, source } = await givenConnector(options, context)
  const problems = await api.problemsOf(config)
  const lines = problems.length === 0 ? [`${source} is valid`] : problemLines(source, problems)
  return {
    json: { isValid: problems.length === 0, problems },
    text: ({ shown }) => lines.map((line) => `${shown(line)}\n`).join(''),
    isFailure: problems.length > 0,
  }
}

/** Changes nothing unless all are valid. Resolves to a line for each. */
export async function applyFiles(api: ConnectApi, files: readonly ConnectorFile[]) {
  const sources = new Map<string, string>()
  const mistakes: string[] = []
  for (const { source, config } of files) {
    const { name = '' } = config
    const other = sources.get(name)
    if (other !== undefined) mistakes.push(`${other} and ${source} have the same name, ${name}`)
    sources.set(name, source)
    const problems = await api.problemsOf(config).catch((error: unknown) => {
      if (error instanceof Refused && error.status === 400) return [error]
      throw error
    })
    if (problems.length > 0) mistakes.push(...problemLines(source, problems))
  }
  if (mistakes.length > 0) throw new ToolFailure(mistakes.join('\n'))
  const lines: string[] = []
  for (const file of files) lines.push(`${file.source}: ${await apply(api, file)}`)
  return lines
}

async function apply(api: ConnectApi, { config, initialState }: ConnectorFile): Promise<string> {
  const { name = '' } = config
  const existing = await api.configOf(name)
  if (existing === undefined) {
    try {
      await api.call('POST', '/connectors', { name, config, initial_state: initialState })
      return `created ${name}`
    } catch (error) {
      // Several workers may start with the same file.
      if (!(error instanceof Refused && error.status === 409)) throw error
    }
  }
  // The same config restarts only a task that has failed.
  await api.about(name, 'PUT', '/config', config)
  return existing && !isSame(existing, config) ? `updated ${name}` : `${name} exists already`
}

function problemLines(source: string, problems: readonly { message: string }[]): string[] {
  return [`${source} is not valid:`, ...new Set(problems.map(({ message }) => `  ${message}`))]
}

/** From `FILE`, `NAME -f FILE` or `NAME`, with the `KEY=VALUE` that follow. */
async function givenConnector(options: ParsedOptions, context: ToolContext) {
  const [first, ...rest] = options.words
  const pairs = pairsOf(rest)
  const looksLikeFile = /^-$|\.(json|properties)$/i.test(first ?? '')
  const isFile = !options.has('file') && (looksLikeFile || !pairs.has('connector.class'))
  const path = isFile ? first : options.one('file')
  if (first === undefined && path === undefined) throw new UsageError('expected a FILE')
  const file: ConnectorFile =
    path === undefined
      ? { source: 'the config', config: {} }
      : await readConnectorFile(path, context)
  const config = { ...file.config, ...Object.fromEntries(pairs) }
  const name = ((isFile ? undefined : first) ?? config['name'])?.trim()
  if (!name) throw new UsageError(`${file.source} has no name; add name=NAME`)
  return { ...file, name, config: { ...config, name } }
}
