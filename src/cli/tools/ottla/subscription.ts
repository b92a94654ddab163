import { durationMs } from '../../../base/duration.ts'
import { countWithNoun } from '../../../base/plural.ts'
import { withoutPasswords } from '../../../base/secrets.ts'
import { GatewayRefusal } from '../../../embed/contract/gateway-call.ts'
import {
  type AdoptableSubscriptions,
  type NewSubscription,
  type Subscription,
  subscriptionsAt,
} from '../../../embed/contract/subscriptions.ts'
import { pause } from '../../../env/pause.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { TIME_FORMS, timeOf } from '../moments.ts'
import type { ClientCommand, Command } from './command.ts'
import { accessOf, failureOf, findService, type Wanted } from './find-service.ts'
import { done, type Output } from './output.ts'
import { descriptionOutput, listOutput, redriveText } from './subscription-output.ts'

const LOOK_MS = 250
const CLEAR_LINE = '\r\x1b[K'
const GATEWAY: Wanted = {
  name: 'http',
  title: 'HTTP gateway',
  option: 'gateway',
  ifMissing:
    'webhooks need the HTTP gateway, which no broker runs; ottla serve --with http starts it',
}

type Run = (
  subscriptions: AdoptableSubscriptions,
  name: string,
  options: ParsedOptions,
  context: ToolContext,
) => Promise<Output>

const createOptions: OptionTable = {
  topic: { short: 't', argument: 'TOPIC', doc: 'the topic whose records are sent' },
  url: { argument: 'URL', doc: 'the receiver, which gets a POST for each record' },
  from: { argument: 'WHERE', doc: `start, end (default), ${TIME_FORMS}` },
  filter: { argument: 'FILTER', doc: `only some records, such as 'headers.type = "paid"'` },
  'ordered-by-key': { doc: 'send a record only when the earlier ones of its key are done' },
  concurrency: { argument: 'N', doc: 'requests at a time (default: 10)' },
  'retry-delays': {
    argument: 'TIME,…',
    doc: 'pauses between attempts, such as 5s,1m,1h (default: nine, from 5s to 1d)',
  },
  'max-attempts': { argument: 'N', doc: 'a number, or unlimited (default: one more than pauses)' },
  timeout: { argument: 'TIME', doc: 'of a request (default: 15s)' },
  'dead-letter-topic': { argument: 'TOPIC', doc: 'default: dlq.webhooks.NAME' },
  payload: { argument: 'FORM', doc: 'json with key and headers (default), or the raw value' },
  'cloud-events': { doc: 'send a record that is a CloudEvent as a CloudEvent' },
  header: {
    short: 'H',
    argument: 'NAME=VALUE',
    doc: 'header of all requests, kept as a secret; repeatable',
  },
  secret: { argument: 'SECRET', doc: 'whsec_… for signatures (default: a new one, shown once)' },
}

export const command: ClientCommand = {
  examples: [
    ['ottla subscription create billing -t orders --url http://localhost:3000/hook', ''],
    ['ottla subscription describe billing', 'lag, dead letters and the last failure'],
    ['ottla subscription redrive billing', 'send its dead letters again'],
  ],
  commands: {
    create: verb('NAME', 'send the records of a topic to a URL', create, createOptions),
    list: verb('', 'list subscriptions', async (subscriptions) =>
      listOutput(await subscriptions.list()),
    ),
    describe: verb('NAME', 'show the state and the settings of a subscription', (all, name) =>
      all.describe(name).then(descriptionOutput),
    ),
    pause: verb('NAME', 'stop sending; records wait', async (subscriptions, name) =>
      done(`paused ${name}`, await subscriptions.pause(name)),
    ),
    resume: verb('NAME', 'go on sending, also after the status 410', async (subscriptions, name) =>
      done(`resumed ${name}`, await subscriptions.resume(name)),
    ),
    adopt: verb('NAME', 'become its owner, whose permissions it has', async (subscriptions, name) =>
      done(`adopted ${name}`, await subscriptions.adopt(name)),
    ),
    retry: verb('NAME', 'try the records that have failed again now', async (subscriptions, name) =>
      done(
        `the records of ${name} that have failed are tried again now`,
        await subscriptions.retry(name),
      ),
    ),
    redrive: verb('NAME', 'send each dead letter once more', redrive, {
      'no-wait': { doc: 'return at once; describe shows the progress' },
    }),
    delete: verb('NAME', 'delete a subscription, but not its dead letters', async (all, name) => {
      await all.delete(name)
      return done(`deleted ${name}`, { deleted: [name] })
    }),
  },
}

function verb(words: string, summary: string, run: Run, own: OptionTable = {}): Command {
  const gateway = {
    argument: 'URL',
    doc: 'the HTTP gateway (default: OTTLA_HTTP_URL, or that of the brokers)',
  }
  return {
    words,
    wordCount: words === '' ? [0, 0] : [1, 1],
    summary,
    options: { ...own, gateway },
    async run(client, options, context) {
      const url = await findService(GATEWAY, client, options, context)
      const subscriptions = subscriptionsAt(url, accessOf(client))
      return run(subscriptions, options.words[0] ?? '', options, context).catch((error) => {
        if (error instanceof GatewayRefusal) error.message = withOptionNames(error.message)
        throw failureOf(error, GATEWAY, url)
      })
    },
  }
}

/** Replaces the JSON field in a gateway's error by its option: `timeoutMs` by `--timeout`. */
function withOptionNames(message: string): string {
  return message.replace(/^([a-zA-Z]+?)(Ms)?(?:\[\d+\])? (must .*)/s, (all, field, inMs, rule) => {
    const option = String(field).replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
    if (!Object.hasOwn(createOptions, option)) return all
    return `--${option} ${inMs ? `${String(rule).replace('a whole number ', '')} ms` : rule}`
  })
}

async function create(...[subscriptions, name, options, context]: Parameters<Run>) {
  const created = await subscriptions.create(creationOf(name, options, context))
  const lines = [`created ${name}: ${created.topic} to ${withoutPasswords(created.url)}`]
  if (!options.has('secret')) lines.push(`secret, shown only now: ${created.secret}`)
  const output: Output = {
    json: created,
    text: (style) => lines.map((line) => `${style.shown(line)}\n`).join(''),
  }
  return output
}

function creationOf(name: string, options: ParsedOptions, context: ToolContext): NewSubscription {
  const timeout = options.one('timeout')
  const isUnlimited = options.one('max-attempts') === 'unlimited'
  const delays = options.one('retry-delays')?.split(',')
  const optional = {
    from: startOf(options.one('from'), context),
    filter: options.one('filter'),
    orderedByKey: options.has('ordered-by-key'),
    concurrency: options.number('concurrency', 1),
    retryDelaysMs: delays?.map((each) => millisecondsOf(each.trim(), 'retry-delays')),
    maxAttempts: isUnlimited ? 'unlimited' : options.number('max-attempts', 1),
    timeoutMs: timeout === undefined ? undefined : millisecondsOf(timeout, 'timeout'),
    deadLetterTopic: options.one('dead-letter-topic'),
    payload: options.choice('payload', ['json', 'raw']),
    cloudEvents: options.has('cloud-events') || undefined,
    headers: options.has('header') ? headersOf(options.all('header')) : undefined,
    secret: options.one('secret'),
  }
  const given = Object.entries(optional).filter(([, value]) => value !== undefined)
  const required = { name, topic: options.required('topic'), url: options.required('url') }
  return { ...Object.fromEntries(given), ...required }
}

/** Parses the values of --header. The errors do not quote them, since they may be secrets. */
function headersOf(words: readonly string[]): Record<string, string> {
  const headers = new Map<string, string>()
  for (const word of words) {
    const at = word.search(/[=:]/)
    if (at < 1) throw new UsageError('--header must be NAME=VALUE')
    headers.set(word.slice(0, at), word.slice(at + 1))
  }
  if (headers.size < words.length) throw new UsageError('--header has a name twice')
  return Object.fromEntries(headers)
}

function startOf(word: string | undefined, { world }: ToolContext): string | number | undefined {
  if (word === undefined || /^(start|end|earliest|latest)$/.test(word)) return word
  const timeMs = timeOf(word, world.clock.now())
  if (timeMs !== undefined) return timeMs
  throw new UsageError(`--from must be start, end, ${TIME_FORMS}, not "${word}"`)
}

function millisecondsOf(word: string, option: string): number {
  try {
    return Math.round(durationMs(word))
  } catch {
    throw new UsageError(`--${option} takes times such as 500ms, 30s or 2h, not "${word}"`)
  }
}

async function redrive(...[subscriptions, name, options, context]: Parameters<Run>) {
  const begun = await subscriptions.redrive(name)
  const last = options.has('no-wait') ? begun : await afterRedrive(subscriptions, begun, context)
  const { total = 0, done: sent = 0, failed = 0 } = last.redrive ?? {}
  const letters = countWithNoun(total, 'dead letter')
  if (total === 0) return done(`${name} has no dead letters`, last)
  if (sent < total) {
    const rest = last.state === 'active' ? '' : `; it is ${last.state}, and they wait for resume`
    return done(`redriving ${letters} of ${name}${rest}`, last)
  }
  if (failed === 0) return done(`redrove ${letters} of ${name}`, last)
  const sentence = `redrove ${letters} of ${name}; ${failed} failed again, and are dead letters`
  return { ...done(sentence, last), isFailure: true }
}

/** Waits until a redrive is over, and shows its progress. Ctrl-C does not stop the redrive. */
async function afterRedrive(
  subscriptions: AdoptableSubscriptions,
  begun: Subscription,
  { terminal, world }: ToolContext,
): Promise<Subscription> {
  const show = (line: string) => terminal.isWatched && terminal.complain(CLEAR_LINE + line)
  let last = begun
  try {
    while (last.state === 'active' && last.redrive && last.redrive.done < last.redrive.total) {
      show(redriveText(last.redrive))
      await pause(world.clock, LOOK_MS)
      last = await subscriptions.describe(last.name)
    }
    return last
  } finally {
    show('')
  }
}
