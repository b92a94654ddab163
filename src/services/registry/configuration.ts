import type { JsonObject } from '../../base/json/json.ts'
import type { CompatibilityLevel } from '../schemas/levels.ts'
import {
  notPermitted,
  RegistryError,
  RegistryErrorCode,
  subjectNotFound,
} from '../schemas/registry-error.ts'
import { modeRecord, settingsRecord } from '../schemas/schema-records.ts'
import {
  changedSettings,
  ignoredFieldsIn,
  type Mode,
  type Settings,
  type SettingsInForce,
  settingsInForce,
} from '../schemas/settings.ts'
import type { StoredSchemas } from '../schemas/stored-schemas.ts'
import {
  contextOf,
  DEFAULT_CONTEXT,
  GLOBAL_CONTEXT,
  mustBeValidScope,
  nameOf,
} from '../schemas/subjects.ts'
import type { StateTopic } from '../state/state-topic.ts'

export interface ConfigurationOptions {
  readonly log: StateTopic
  readonly stored: StoredSchemas
  /** The compatibility level that applies while the topic stores none. */
  readonly defaultLevel: CompatibilityLevel
  readonly isModeMutable: boolean
  /** Called with each field of a change whose value has no effect. */
  readonly onIgnoredField?: (field: string) => void
}

/**
 * The settings and modes of scopes. A scope is a subject or a context. A subject inherits from its
 * context, and a context from the global one.
 */
export class Configuration {
  readonly #log: StateTopic
  readonly #stored: StoredSchemas
  readonly #defaultLevel: CompatibilityLevel
  readonly #isModeMutable: boolean
  readonly #onIgnoredField: ConfigurationOptions['onIgnoredField']

  constructor({ log, stored, defaultLevel, isModeMutable, onIgnoredField }: ConfigurationOptions) {
    this.#defaultLevel = defaultLevel
    this.#isModeMutable = isModeMutable
    this.#onIgnoredField = onIgnoredField
    this.#log = log
    this.#stored = stored
  }

  settingsFor(scope: string): SettingsInForce {
    const { settings } = this.#stored
    const [inherited = {}] = this.#inherited(settings, scope)
    return settingsInForce(settings.get(scope), inherited, this.#defaultLevel)
  }

  modeFor(scope: string): Mode {
    const { modes } = this.#stored
    const inherited = this.#inherited(modes, scope)
    if (inherited.includes('READONLY_OVERRIDE')) return 'READONLY_OVERRIDE'
    return modes.get(scope) ?? inherited[0] ?? 'READWRITE'
  }

  mustBeWritable(scope: string): Mode {
    const mode = this.modeFor(scope)
    if (mode !== 'READONLY' && mode !== 'READONLY_OVERRIDE') return mode
    throw notPermitted(`Subject ${scope} is in read-only mode`)
  }

  /** Resolves to undefined if the scope has no settings of its own, unless `mayInherit`. */
  async settings(scope: string, mayInherit: boolean): Promise<Settings | undefined> {
    await this.#log.catchUp()
    const has = mayInherit || isTopLevel(scope) || this.#stored.settings.has(scope)
    return has ? this.settingsFor(scope) : undefined
  }

  /** Returns the settings after the change. `check` may refuse it at the moment of the write. */
  async changeSettings(scope: string, change: JsonObject, check = () => {}): Promise<Settings> {
    mustBeValidScope(scope)
    for (const field of ignoredFieldsIn(change)) this.#onIgnoredField?.(field)
    return this.#log.change(() => {
      this.mustBeWritable(scope)
      check()
      const before = this.#stored.settings.get(scope)
      const settings = changedSettings(before ?? {}, change)
      if (change['alias'] && nameOf(scope) === '') {
        const reason = 'The config field alias is only for subjects'
        throw new RegistryError(RegistryErrorCode.INVALID_REQUEST, reason)
      }
      const isSame = before !== undefined && JSON.stringify(before) === JSON.stringify(settings)
      return { records: isSame ? [] : [settingsRecord(scope, settings)], result: settings }
    })
  }

  /** Returns the settings as they were before. */
  async deleteSettings(scope: string): Promise<Settings> {
    const before = await this.#log.change(() => {
      this.mustBeWritable(scope)
      const own = this.#stored.settings.get(scope)
      return { records: own === undefined ? [] : [settingsRecord(scope, undefined)], result: own }
    })
    if (before === undefined && !isTopLevel(scope)) throw subjectNotFound(scope)
    return settingsInForce(before, {}, this.#defaultLevel)
  }

  /** Resolves to undefined if the scope has no mode of its own, unless `mayInherit`. */
  async mode(scope: string, mayInherit: boolean): Promise<Mode | undefined> {
    await this.#log.catchUp()
    return mayInherit || isTopLevel(scope) ? this.modeFor(scope) : this.#stored.modes.get(scope)
  }

  /** With `force`, schemas may be imported beside existing ones. */
  async setMode(scope: string, mode: Mode, force: boolean): Promise<void> {
    this.#mustBeMutable()
    mustBeValidScope(scope)
    return this.#log.change(() => {
      const isSame = this.#stored.modes.get(scope) === mode
      if (mode === 'IMPORT' && !isSame && !force && this.#hasSchemas(scope)) {
        throw notPermitted('Cannot import since found existing subjects')
      }
      return { records: isSame ? [] : [modeRecord(scope, mode)], result: undefined }
    })
  }

  /** Returns the deleted mode. With `isRecursive`, also deletes those of a context's subjects. */
  async deleteMode(scope: string, isRecursive: boolean): Promise<Mode | undefined> {
    this.#mustBeMutable()
    return this.#log.change(() => {
      const { modes } = this.#stored
      const inside = isRecursive
        ? [...modes.keys()].filter((each) => contextOf(each) === scope)
        : []
      const scopes = [...new Set([scope, ...inside])].filter((each) => modes.has(each))
      const records = scopes.map((each) => modeRecord(each, undefined))
      return { records, result: modes.get(scope) }
    })
  }

  #mustBeMutable(): void {
    if (!this.#isModeMutable) throw notPermitted('Mode changes are not allowed')
  }

  /** Returns the values of the scopes that this scope inherits from, the nearest first. */
  #inherited<Value>(values: ReadonlyMap<string, Value>, scope: string): readonly Value[] {
    const context = contextOf(scope)
    const shared = this.#stored.isSharing(context) ? [DEFAULT_CONTEXT] : []
    return [context, ...shared, GLOBAL_CONTEXT]
      .filter((each) => each !== scope)
      .flatMap((each) => values.get(each) ?? [])
  }

  #hasSchemas(scope: string): boolean {
    const inScope = nameOf(scope) === '' ? [...this.#stored.subjectsIn(scope)] : [scope]
    const subjects = scope === GLOBAL_CONTEXT ? this.#stored.subjects : inScope
    return subjects.some((each) => this.#stored.versionsOf(each, false).length > 0)
  }
}

function isTopLevel(scope: string): boolean {
  return scope === DEFAULT_CONTEXT || scope === GLOBAL_CONTEXT
}
