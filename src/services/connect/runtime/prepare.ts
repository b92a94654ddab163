/** Resolves and validates a user's config, and checks it against the operator's limits. */
import type { PatternBudget } from '../../../base/pattern-size.ts'
import { HIDDEN, passwordsIn } from '../../../base/secrets.ts'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { Resources } from '../../jobs/rights.ts'
import { CONVERTERS } from '../converters/definitions.ts'
import type { Config, Location, Problem } from '../plugins/definition.ts'
import { hasPlaceholder } from '../plugins/values.ts'
import type { Configured, Settings } from '../validation/settings.ts'
import type { Plugins } from '../validation/table.ts'
import { type Validation, validate } from '../validation/validate.ts'
import { refusePath } from './limits/folders.ts'
import { AllowedHosts } from './limits/hosts.ts'
import type { Limits } from './limits/limits.ts'
import { makeRedactor, type Secrets } from './limits/redact.ts'
import { resolve } from './limits/references.ts'
import { groupOf } from './names.ts'
import type { Plugin, TaskSettings } from './task.ts'

export interface PrepareContext {
  readonly limits: Limits
  readonly defaults: Config
  readonly plugins?: Plugins | undefined
}

export interface Prepared extends Validation {
  readonly secrets: Secrets
  /** The keys that have a reference to a variable or a file. */
  readonly referredKeys: readonly string[]
}

const REGISTRY_KEY = 'schema.registry.url'

/** Returns the worker's converter keys, which apply to a connector that names no converter. */
export function defaultsOf(config: BrokerConfig): Config {
  const registry = config.get('ottla.connect.schema.registry.url')
  return {
    'key.converter': config.get('ottla.connect.key.converter'),
    'value.converter': config.get('ottla.connect.value.converter'),
    'key.converter.schemas.enable': `${config.get('ottla.connect.key.converter.schemas.enable')}`,
    'value.converter.schemas.enable': `${config.get('ottla.connect.value.converter.schemas.enable')}`,
    ...(registry !== null && {
      [`key.converter.${REGISTRY_KEY}`]: registry,
      [`value.converter.${REGISTRY_KEY}`]: registry,
    }),
  }
}

export function prepare(
  config: Config,
  { limits, defaults, plugins }: PrepareContext,
  budget?: PatternBudget,
): Prepared {
  const { config: values, secrets: referred, problems: unresolved } = resolve(config, limits)
  const resolved = unresolved.length === 0 ? values : undefined
  const validation = validate(config, { defaults, plugins, resolved, budget })
  // The names of the connector and its topics are shown to all who may see its status.
  const isShown = (value: string) => value === config['name'] || value === config['topic.prefix']
  const secrets = [
    ...writtenSecrets(config, validation),
    ...referred.filter(([, it]) => !isShown(it)),
  ]
  const referredKeys = Object.keys(config).filter((key) => config[key] !== values[key])
  const redact = makeRedactor(secrets)
  const locations = resolved && validation.settings ? locationsOf(validation.settings) : []
  const refusals = locations.flatMap((location): Problem[] => {
    const [name, refusal] =
      'host' in location
        ? [location.host, new AllowedHosts(limits.hosts).refuseHost(location.host)]
        : [location.folder, refusePath(limits, location.folder)]
    const { key } = location
    return refusal === undefined ? [] : [{ key, message: `${key}: ${redact(name)} ${refusal}` }]
  })
  const problems = [...unresolved, ...validation.problems, ...refusals]
  const settings = problems.length === 0 ? validation.settings : undefined
  return { ...validation, problems, settings, secrets, referredKeys }
}

/**
 * Returns the passwords that are written in a config. A short or plain word is left out, because
 * hiding `postgres` in every message would make them unreadable, and give the password away.
 */
function writtenSecrets(config: Config, { keys }: Validation): Secrets {
  const declared = keys.flatMap(({ name, type }) => (type === 'PASSWORD' && config[name]) || [])
  return [...declared, ...Object.values(config).flatMap(passwordsIn)]
    .filter((text) => text.length >= 6 && /[^a-z]/i.test(text) && !hasPlaceholder(text))
    .map((text) => [HIDDEN, text])
}

/** The topics and groups that a connector is known to use before it runs. */
export function resourcesOf(name: string, { connector, topics, errors }: Settings): Resources {
  const isSink = connector.definition.type === 'sink'
  return {
    reads: topics,
    writes: errors.isTolerant && errors.deadLetters ? [errors.deadLetters.topic] : [],
    groups: [],
    commits: isSink ? [groupOf(name)] : [],
    connects: true,
  }
}

export function taskSettingsOf(settings: Settings): TaskSettings {
  const { connector, keyConverter, valueConverter, transforms } = settings
  return {
    ...settings,
    connector: pluginOf(connector),
    keyConverter: pluginOf(keyConverter),
    valueConverter: pluginOf(valueConverter),
    transforms: transforms.map((each) => ({
      alias: each.alias,
      ...(each.predicate && { predicate: pluginOf(each.predicate) }),
      ...pluginOf(each),
    })),
  }
}

function pluginOf({ definition, config }: Configured): Plugin {
  return { className: definition.className, config }
}

function locationsOf({ connector, keyConverter, valueConverter }: Settings): Location[] {
  const converters = { 'key.converter': keyConverter, 'value.converter': valueConverter }
  const registries = Object.entries(converters).flatMap(([prefix, { definition, config }]) =>
    (CONVERTERS.find((each) => each === definition)?.locations?.(config) ?? []).map((location) => ({
      ...location,
      key: `${prefix}.${location.key}`,
    })),
  )
  return [...connector.definition.locations(connector.config), ...registries]
}
