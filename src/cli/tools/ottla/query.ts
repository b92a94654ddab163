import { ErrorCode } from '#protocol'
import { AT_LINE } from '../../../base/known-phrases.ts'
import { withoutSecretOptions } from '../../../base/secrets.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { callGateway } from '../../../embed/contract/gateway-call.ts'
import type { QueryData } from '../../../services/sql/data.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { textIn } from '../input/open-input.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { ClientCommand, Command } from './command.ts'
import { accessOf, failureOf, findService, type Wanted } from './find-service.ts'
import { done, type Output } from './output.ts'
import { descriptionOutput, listOutput } from './query-output.ts'
import { worker } from './query-worker.ts'

/** Calls the SQL service. `path` is relative to the named query, or else to `/queries`. */
type Call = <Answer = QueryData>(method: string, path?: string, body?: object) => Promise<Answer>
type Run = (call: Call, name: string) => Promise<Output>

const SERVICE: Wanted = {
  name: 'sql',
  title: 'SQL service',
  option: 'service',
  ifMissing: [
    'continuous queries need the SQL service, which no broker runs. Either',
    '  start the brokers with it:  ottla serve --with sql, or ottla cluster --with sql',
    '  or run a worker beside them:  ottla query worker, and add --service localhost:8084 here',
  ].join('\n'),
}

const serviceOption: OptionTable = {
  service: {
    argument: 'URL',
    doc: 'the SQL service (default: OTTLA_SQL_URL, or that of the brokers)',
  },
}

const scriptOptions: OptionTable = {
  file: { short: 'f', argument: 'FILE', doc: 'the script; - for standard input' },
  ...serviceOption,
}

export const command: ClientCommand = {
  examples: [
    ['ottla query create bursts -f bursts.sql', 'the cluster keeps it running'],
    ['ottla query describe bursts', 'state, watermark, lag and the last error'],
    ['ottla query worker -b kafka.example.com:9092', 'for a cluster without the SQL service'],
  ],
  commands: {
    create: {
      words: 'NAME [SQL]',
      wordCount: [1, 2],
      summary: 'check a script of continuous SQL, and keep it running',
      options: scriptOptions,
      run: create,
    },
    replace: {
      words: 'NAME [SQL]',
      wordCount: [1, 2],
      summary: 'give a query another script; it keeps its position and state',
      options: scriptOptions,
      run: replace,
    },
    list: verb('', 'list queries', async (call) =>
      listOutput((await call<{ queries: QueryData[] }>('GET')).queries),
    ),
    describe: verb('NAME', 'show the state and the script of a query', async (call) =>
      descriptionOutput(await call('GET')),
    ),
    stop: verb('NAME', 'stop a query; it keeps its position and windows', async (call, name) => {
      const query = await call('POST', '/stop')
      const isStopped = query.state === 'stopped'
      return done(isStopped ? `stopped ${name}` : `${name} stops when its node answers`, query)
    }),
    start: verb('NAME', 'go on where it has stopped, or retry at once', async (call, name) =>
      done(`started ${name}`, await call('POST', '/start')),
    ),
    accept: verb('NAME', 'end its notices about past harm', async (call, name) =>
      done(`accepted the past harm to ${name}`, await call('POST', '/accept')),
    ),
    adopt: verb('NAME', 'become its owner, whose permissions it has', async (call, name) =>
      done(`adopted ${name}`, await call('POST', '/adopt')),
    ),
    delete: verb('NAME', 'delete a query and its state, but not its output', async (call, name) => {
      await call('DELETE')
      return done(`deleted ${name}`, { deleted: [name] })
    }),
    worker,
  },
}

function verb(words: string, summary: string, run: Run): Command {
  return {
    words,
    wordCount: words === '' ? [0, 0] : [1, 1],
    summary,
    options: serviceOption,
    run: async (client, options, context) =>
      run(await callerOf(client, options, context), options.words[0] ?? ''),
  }
}

async function callerOf(client: KafkaClient, options: ParsedOptions, context: ToolContext) {
  const [name] = options.words
  // The names '', '.' and '..' would lead to another path.
  if (/^\.{0,2}$/.test(name ?? 'all')) throw new UsageError(`"${name}" is not the name of a query`)
  const url = await findService(SERVICE, client, options, context)
  const own = name === undefined ? '/queries' : `/queries/${encodeURIComponent(name)}`
  const call: Call = async <Answer>(method: string, path = '', body?: object) => {
    try {
      const answer = await callGateway(url, accessOf(client), method, own + path, body)
      // The cast is safe, since the service is part of this package.
      return withoutSecrets(answer as Answered) as Answer
    } catch (error) {
      throw failureOf(error, SERVICE, url)
    }
  }
  return call
}

type Answered = QueryData | { queries: QueryData[] } | undefined

function withoutSecrets(answer: Answered): unknown {
  if (answer && 'queries' in answer) return { queries: answer.queries.map(withoutSecrets) }
  return answer && { ...answer, sql: withoutSecretOptions(answer.sql) }
}

async function sendScript(
  verb: 'create' | 'replace',
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
) {
  const [, word] = options.words
  // An argument without white space is a path, since no SQL is a single word.
  const isPath = word !== undefined && !/\s/.test(word)
  const path = options.one('file') ?? (isPath ? word : undefined)
  if (options.has('file') === (word !== undefined)) {
    throw new UsageError(`expected a name and a script, as in: ottla query ${verb} NAME -f FILE`)
  }
  const sql = path === undefined ? word : await textIn(path, context)
  const call = await callerOf(client, options, context)
  type Answer = QueryData & { isNew: boolean; isReplaced?: boolean }
  return call<Answer>('PUT', '', { sql, replace: verb === 'replace' }).catch((error) => {
    const isInFile = error instanceof ToolFailure && error.message.startsWith(AT_LINE)
    throw isInFile && path !== undefined && path !== '-'
      ? new ToolFailure(`${path}: ${error.message}`)
      : error
  })
}

async function replace(client: KafkaClient, options: ParsedOptions, context: ToolContext) {
  const query = await sendScript('replace', client, options, context)
  const { name, state, isNew, isReplaced } = query
  // A service of an earlier release takes the request for a creation.
  if (!isReplaced) return done(isNew ? `created ${name}` : `${name} has this script already`, query)
  const next = state.startsWith('stop') ? 'it stays stopped' : 'it goes on where it was'
  return done(`replaced the script of ${name}; ${next}`, query)
}

async function create(client: KafkaClient, options: ParsedOptions, context: ToolContext) {
  const query = await sendScript('create', client, options, context)
  const { name } = query
  if (!query.isNew) return done(`${name} exists already, and is ${query.state}`, query)
  for (const topic of await missingOf(client, query.reads)) {
    context.complain(`ottla: there is no topic ${topic} yet; the query waits for it`)
  }
  return done(`created ${name}: ${query.reads.join(', ')} to ${query.writes.join(', ')}`, query)
}

/** Returns the missing topics, or none if no broker answers, as may happen with `--service`. */
function missingOf(client: KafkaClient, names: readonly string[]): Promise<string[]> {
  const isMissing = (errorCode: number) => errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return client.metadata(names).then(
    ({ topics }) => topics.flatMap(({ name, errorCode }) => (isMissing(errorCode) && name) || []),
    () => [],
  )
}
