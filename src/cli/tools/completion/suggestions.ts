import { brokerKeyRows, groupKeyRows, topicKeyRows } from '../../../config/keys.ts'
import { SERVICES } from '../../../launch/table.ts'
import { COMMANDS, DEFAULT_COMMAND } from '../../command-table.ts'
import { type Option, type OptionTable, ParsedOptions, parseOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { type Syntax, verbsOf } from './syntax.ts'

export interface Suggestion {
  readonly word: string
  readonly meaning?: string | undefined
}

export type NameKind = 'topic' | 'group' | 'subject' | 'node' | 'connector' | 'device'
/** Lists names from the cluster that the options typed so far point to. */
export type NamesOf = (kind: NameKind, options: ParsedOptions) => Promise<readonly string[]>
/** The words to suggest, or 'files' to let the shell complete file names. */
export type Suggestions = readonly Suggestion[] | 'files'

/** What is known of a command line up to the word that is being typed. */
interface Place {
  /** The command with its verb, such as `topic create`. */
  readonly command: string
  readonly given: ParsedOptions
  readonly namesOf: NamesOf
}

/** Returns what may follow the words after `ottla`, and begins with `typed`. */
export async function suggestionsFor(
  words: readonly string[],
  typed: string,
  namesOf: NamesOf,
): Promise<Suggestions> {
  const isHelp = words[0] === 'help'
  const found = await candidates(
    isHelp ? words.slice(1) : words,
    typed,
    isHelp ? undefined : namesOf,
  )
  return found === 'files' ? found : found.filter(({ word }) => word.startsWith(typed))
}

/** Returns all that may follow the words. Without `namesOf`, that is only commands and verbs. */
async function candidates(
  words: readonly string[],
  typed: string,
  namesOf: NamesOf | undefined,
): Promise<Suggestions> {
  const [first = typed] = words
  if (first.startsWith('-')) return candidates([DEFAULT_COMMAND, ...words], typed, namesOf)
  if (words.length === 0) return namesInTable('')
  const named = (count: number) =>
    COMMANDS.find(({ name }) => name === words.slice(0, count).join(' '))
  const row = named(2) ?? named(1)
  if (row === undefined) return []
  const verbs = await verbsOf(row)
  const after = words.slice(row.name.split(' ').length)
  const verb = Object.keys(verbs).find((each) => each !== '' && each === after[0]) ?? ''
  const ownVerbs = Object.entries(verbs).map(([word, { summary }]) => ({ word, meaning: summary }))
  const next =
    after.length > 0
      ? []
      : [...ownVerbs.filter(({ word }) => word !== ''), ...namesInTable(`${row.name} `)]
  const syntax = verbs[verb]
  if (syntax === undefined || namesOf === undefined) return next
  const args = verb === '' ? after : after.slice(1)
  const found = await inArguments(`${row.name} ${verb}`.trim(), syntax, args, typed, namesOf)
  return found === 'files' ? found : [...next, ...found]
}

function namesInTable(prefix: string): Suggestion[] {
  return COMMANDS.filter(
    ({ name }) => name.startsWith(prefix) && !name.includes(' ', prefix.length),
  ).map(({ name, summary }) => ({ word: name.slice(prefix.length), meaning: summary }))
}

async function inArguments(
  command: string,
  { options, words }: Syntax,
  args: readonly string[],
  typed: string,
  namesOf: NamesOf,
): Promise<Suggestions> {
  const hasOptions = !args.includes('--')
  const placeAfter = (some: readonly string[]) => ({
    command,
    namesOf,
    given: parsed(options, some),
  })
  const waiting = hasOptions ? withValue(options, args.at(-1) ?? '') : undefined
  if (waiting !== undefined) return valuesOf(waiting, typed, placeAfter(args.slice(0, -1)))
  const place = placeAfter(args)
  if (hasOptions && typed.startsWith('-')) {
    const [, start = '', value = ''] = /^(--[^=]+)=(.*)$/s.exec(typed) ?? []
    const option = withValue(options, start)
    if (option !== undefined) return prefixed(`${start}=`, await valuesOf(option, value, place))
    return Object.entries(options).map(([name, { doc }]) => ({ word: `--${name}`, meaning: doc }))
  }
  const placeholders = words.replace(/[[\]]/g, '').split(' ')
  const repeated = placeholders.at(-1)?.endsWith('…') ? placeholders.at(-1) : undefined
  const placeholder = placeholders[place.given.words.length] ?? repeated ?? ''
  // `topic create` needs a new name, so existing ones are not suggested.
  return command === 'topic create' ? [] : standingFor(placeholder.replace('…', ''), place)
}

type NamedOption = Option & { readonly name: string }

/** Returns the option that a word names, if that takes a value. */
function withValue(options: OptionTable, word: string): NamedOption | undefined {
  const [name, option] =
    Object.entries(options).find(([long, { short, aliases = [] }]) =>
      [`-${short}`, ...[long, ...aliases].map((each) => `--${each}`)].includes(word),
    ) ?? []
  return name === undefined || option?.argument === undefined ? undefined : { ...option, name }
}

/** Parses the words so far. A mistake yields no options, so that completion still works. */
function parsed(options: OptionTable, args: readonly string[]): ParsedOptions {
  try {
    return parseOptions(options, args, { abbreviates: true })
  } catch (error) {
    if (error instanceof UsageError) return new ParsedOptions(new Map(), [], [], false)
    throw error
  }
}

/** Matches the values that an option's help lists as `a, b or c`, at its start or after a colon. */
const LISTED = /(?:^|: )([\w-]+(?:, [\w-]+)*) or ([\w-]+)(?:$| \(default|;)/

async function valuesOf(option: NamedOption, typed: string, place: Place): Promise<Suggestions> {
  const { name, argument = '', doc } = option
  const isServed = ['serve', 'run', 'cluster'].includes(place.command)
  const [, listed, last] = LISTED.exec(doc) ?? []
  if (listed !== undefined && last !== undefined) return plain([...listed.split(', '), last])
  if (name === 'with') {
    return prefixed(
      typed.slice(0, typed.lastIndexOf(',') + 1),
      plain(SERVICES.map((service) => service.name)),
    )
  }
  if (name === 'topic' || name === 'group')
    return isServed ? [] : standingFor(name.toUpperCase(), place)
  if (name === 'broker') return standingFor('NODE', place)
  if (name === 'property' || (argument === 'KEY=VALUE' && !isServed && name !== 'config')) return []
  return standingFor(argument.replace(/,?\u2026$/, ''), place)
}

async function standingFor(placeholder: string, place: Place): Promise<Suggestions> {
  const names = async (kind: NameKind) => plain(await place.namesOf(kind, place.given))
  switch (placeholder) {
    case 'TOPIC':
      return names('topic')
    case 'GROUP':
      return names('group')
    case 'SUBJECT':
      return names('subject')
    case 'CONNECTOR':
      return names('connector')
    case 'DEVICE':
      return names('device')
    case 'NODE':
      return names('node')
    case 'FILE':
    case 'DIR':
    case 'DIRECTORY':
      return 'files'
    case 'WHERE':
      return plain(['start', 'end'])
    case 'VERSION':
      return plain(['latest'])
    case 'KEY':
      return plain(keysFor(place))
    case 'KEY=VALUE':
      return plain(keysFor(place).map((key) => `${key}=`))
    default:
      return []
  }
}

function keysFor({ command, given }: Place): string[] {
  const isConfig = command.startsWith('config ')
  if (/^(topic |kafka-topics)/.test(command) || (isConfig && given.has('topic')))
    return [...topicKeyRows.keys()]
  if (isConfig && given.has('group')) return [...groupKeyRows.keys()]
  return isConfig || /^(serve|run|cluster)$/.test(command) ? [...brokerKeyRows.keys()] : []
}

function plain(words: readonly string[]): Suggestion[] {
  return words.map((word) => ({ word }))
}

function prefixed(start: string, found: Suggestions): Suggestions {
  return found === 'files' ? found : found.map((each) => ({ ...each, word: start + each.word }))
}
