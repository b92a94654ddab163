import type { PatternBudget } from '../../../base/pattern-size.ts'
import { searchFor } from '../../../base/text-search.ts'
import { JSON_CONVERTER } from '../converters/definitions.ts'
import type {
  Config,
  ConfigKey,
  ConnectorDefinition,
  PluginDefinition,
  Problem,
} from '../plugins/definition.ts'
import { hasPlaceholder, listIn, placeholdersIn, shortenText } from '../plugins/values.ts'
import { COMMON_KEYS, type KeySet, OF_CONVERTERS, OF_TRANSFORMS } from './common-keys.ts'
import { commonProblems, commonSettings } from './common-rules.ts'
import { findPlugin, unknownConnector, whatThereIs } from './find-plugin.ts'
import { invalid, readKeys, type Section } from './read-keys.ts'
import type { Configured, Settings } from './settings.ts'
import { PLUGINS, type Plugins } from './table.ts'
import { readTopicGroups } from './topic-groups.ts'

export interface ValidateOptions {
  /** The worker's `key.converter`, `value.converter` and their prefixed keys. */
  readonly defaults?: Config | undefined
  /**
   * The config with its placeholders resolved, whose values no problem then quotes. Without it,
   * values with a placeholder are not checked, and are in the settings as they are.
   */
  readonly resolved?: Config | undefined
  readonly plugins?: Plugins | undefined
  /** Limits the total size of the patterns in a request. A stored config has no such limit. */
  readonly budget?: PatternBudget | undefined
}

export interface Validation {
  readonly definition: ConnectorDefinition | undefined
  /** All keys that apply to this config, those of converters and transforms with prefixes. */
  readonly keys: readonly ConfigKey[]
  /** Each message names its key. */
  readonly problems: readonly Problem[]
  /** The settings are undefined if there are problems. */
  readonly settings: Settings | undefined
}

/** A connector may have this many transforms, and as many predicates. */
const MAX_ALIASES = 100
const OF_PREDICATES: KeySet = {
  keys: [{ name: 'type', type: 'CLASS', documentation: 'The class of the predicate.' }],
}

/** Checks a config without opening anything, so a wrong host or password goes unnoticed. */
export function validate(config: Config, options: ValidateOptions = {}): Validation {
  const { defaults = {}, resolved, plugins = PLUGINS, budget } = options
  const given = resolved ?? config
  const className = given['connector.class']?.trim() ?? ''
  const definition = findPlugin(plugins.connectors, className)
  const reader = new Reader(given, {
    isResolved: resolved !== undefined,
    isSink: definition?.type === 'sink',
    budget,
  })
  if (definition === undefined && className !== '') {
    const message = unknownConnector(plugins.connectors, className)
    reader.problems.push({ key: 'connector.class', message })
  }
  const [keyConverter, valueConverter] = ['key.converter', 'value.converter'].map((key) => {
    const converter = reader.converter(key, plugins.converters, defaults)
    const { className: name = '', isForSinksOnly } = converter?.definition ?? {}
    if (definition?.type === 'source' && isForSinksOnly) {
      reader.problems.push(
        invalid(key, name, 'Only a sink can use it; a source writes JSON, Avro or Protobuf'),
      )
    }
    return converter
  })
  const transforms = reader.transforms(plugins)
  const topicGroups = definition?.type === 'source' ? reader.topicGroups() : []
  const own = reader.connector(definition)
  const replaced = Object.entries(config).filter(([key, text]) => given[key] !== text)
  const problems = reader.problems.map((problem) => asShown(problem, replaced, given))
  const isValid = problems.length === 0 && definition && keyConverter && valueConverter
  const settings = isValid
    ? {
        connector: { definition, config: own },
        keyConverter,
        valueConverter,
        transforms,
        warnings: reader.warnings,
        ...commonSettings(own, topicGroups),
      }
    : undefined
  return { definition, keys: reader.keys, problems, settings }
}

type ReadOptions = Pick<Section, 'isResolved' | 'isSink' | 'budget'>

/** Takes the keys of each plugin out of a config, until the connector's own are left. */
class Reader {
  readonly problems: Problem[] = []
  readonly keys: ConfigKey[] = []
  readonly #left: Map<string, string>
  readonly warnings: string[] = []
  readonly #options: ReadOptions

  constructor(config: Config, options: ReadOptions) {
    this.#left = new Map(Object.entries(config))
    this.#options = options
  }

  converter(key: string, known: Plugins['converters'], defaults: Config) {
    const prefix = `${key}.`
    const named = this.#left.get(key)?.trim()
    // As in Connect, the keys of the worker's converter do not reach one that a connector names.
    const inherited = named ? [] : withPrefix(Object.entries(defaults), prefix)
    const given = new Map([...inherited, ...this.#take(prefix)])
    const origin = named ? key : `ottla.connect.${key}`
    const definition = this.#find(origin, named || defaults[key] || JSON_CONVERTER, known)
    const config = this.#read(prefix, given, definition, OF_CONVERTERS)
    return definition && ({ definition, config } satisfies Configured)
  }

  transforms(known: Plugins): Settings['transforms'] {
    const transforms = this.#listed('transforms', known.transforms, OF_TRANSFORMS)
    const predicates = this.#listed('predicates', known.predicates, OF_PREDICATES)
    const names = new Set(listIn(this.#left.get('predicates')))
    for (const name of names) {
      if (transforms.some(({ config }) => config['predicate'] === name)) continue
      this.warnings.push(`predicates.${name} has no effect, because no transform names it`)
    }
    return transforms.map((transform) => {
      const { predicate: name, negate } = transform.config
      const key = `transforms.${transform.alias}.predicate`
      if (name && !names.has(name) && (this.#options.isResolved || !hasPlaceholder(name))) {
        this.problems.push(invalid(key, name, 'predicates does not list it'))
      }
      if (!name && negate === 'true') this.problems.push({ key, message: 'negate needs it.' })
      return { predicate: predicates.find(({ alias }) => alias === name), ...transform }
    })
  }

  #listed(kind: 'transforms' | 'predicates', known: readonly PluginDefinition[], common: KeySet) {
    const list = this.#left.get(kind) ?? ''
    const aliases = listIn(list)
    if (aliases.length > MAX_ALIASES || new Set(aliases).size < aliases.length) {
      const rule = `Expected at most ${MAX_ALIASES} names, each once`
      this.problems.push(invalid(kind, list, rule))
      this.#take(`${kind}.`)
      return []
    }
    // Longer aliases take their keys first, since the prefix of `a` also matches `a.b`'s keys.
    const longestFirst = aliases.toSorted((one, other) => other.length - one.length)
    const keysOf = new Map(longestFirst.map((alias) => [alias, this.#take(`${kind}.${alias}.`)]))
    for (const name of this.#take(`${kind}.`).keys()) {
      const [key, alias] = [`${kind}.${name}`, name.split('.', 1)[0]]
      this.problems.push({
        key,
        message: `${key} has no effect: ${kind} does not list ${alias}`,
      })
    }
    return aliases.flatMap((alias) => {
      const prefix = `${kind}.${alias}.`
      const given = keysOf.get(alias) ?? new Map<string, string>()
      const type = given.get('type')?.trim()
      const definition = type ? this.#find(`${prefix}type`, type, known) : undefined
      const config = this.#read(prefix, given, definition, common)
      return definition === undefined ? [] : [{ alias, definition, config }]
    })
  }

  topicGroups(): Settings['topicGroups'] {
    return readTopicGroups(this.#left.get('topic.creation.groups'), {
      problems: this.problems,
      take: this.#take.bind(this),
      read: this.#read.bind(this),
    })
  }

  connector(definition: ConnectorDefinition | undefined): Config {
    const ofOthers = this.keys.splice(0)
    const config = this.#read(
      '',
      this.#left,
      definition,
      COMMON_KEYS[definition?.type ?? 'unknown'],
    )
    this.keys.push(...ofOthers)
    this.problems.push(...commonProblems(config, definition?.type === 'sink'))
    return config
  }

  #find<Known extends PluginDefinition>(key: string, name: string, known: readonly Known[]) {
    const definition = findPlugin(known, name)
    if (definition === undefined) this.problems.push(invalid(key, name, whatThereIs(known, name)))
    return definition
  }

  #take(prefix: string): Map<string, string> {
    const taken = withPrefix(this.#left, prefix)
    for (const [name] of taken) this.#left.delete(prefix + name)
    return new Map(taken)
  }

  #read(
    prefix: string,
    given: ReadonlyMap<string, string>,
    definition: PluginDefinition | undefined,
    common: KeySet,
  ): Config {
    const read = readKeys({ prefix, given, definition, common, ...this.#options })
    this.warnings.push(...read.warnings)
    this.keys.push(...read.keys)
    this.problems.push(...read.problems)
    return read.config
  }
}

function withPrefix(entries: Iterable<[string, string]>, prefix: string): [string, string][] {
  return [...entries].flatMap(([name, value]): [string, string][] =>
    name.startsWith(prefix) ? [[name.slice(prefix.length), value]] : [],
  )
}

/** Adds the key to a message, and replaces resolved values, which may be secret, in it. */
function asShown(
  { key, message }: Problem,
  replaced: readonly [string, string][],
  resolved: Config,
): Problem {
  const whole = message.includes(key) || key === 'connector.class' ? message : `${key}: ${message}`
  // Every second piece is a placeholder, which is not searched again lest the text grow.
  let pieces = [whole]
  for (const [name, written] of replaced) {
    const value = resolved[name]?.trim()
    if (!value) continue
    const hidden = pieces.flatMap((piece, index) =>
      index % 2 === 0 ? replacingWords(piece, value, shortenText(written)) : piece,
    )
    // The message may quote just a part of the secret, so it is replaced as a whole.
    if (name === key && hidden.length === pieces.length && !whole.includes(' supported')) {
      return invalid(
        key,
        placeholdersIn(written).join(', '),
        'What it stands for is not valid here',
      )
    }
    pieces = hidden
  }
  return { key, message: pieces.join('') }
}

/**
 * Replaces whole words only. Otherwise the password `postgres` could be guessed from what is left
 * of `jdbc:postgresql`.
 */
function replacingWords(text: string, value: string, written: string): string[] {
  if (text.length < value.length) return [text]
  const isInWord = (at: number) => at > 0 && /^\w\w$/.test(text.slice(at - 1, at + 1))
  const pieces: string[] = []
  const indexIn = searchFor(value)
  let start = 0
  for (let at = indexIn(text); at !== -1; at = indexIn(text, at + value.length)) {
    if (isInWord(at) || isInWord(at + value.length)) continue
    pieces.push(text.slice(start, at), written)
    start = at + value.length
  }
  return [...pieces, text.slice(start)]
}
