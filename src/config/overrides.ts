import type { Value } from './keys/row.ts'
import type { OverridingRow } from './keys.ts'
import { parseWithin } from './value.ts'

type Rows = ReadonlyMap<string, OverridingRow>

/** The configuration set on a topic or a group itself, as stored in the cluster's metadata. */
export type Overrides = ReadonlyMap<string, string>

/**
 * The effective configurations of all topics, or of all groups. `Config` must be the type that is
 * inferred from `rows`. The casts are then sound, because `parseValue` returns the type of each
 * row.
 */
export class EffectiveConfigs<Config extends object> {
  readonly #rows: Rows
  readonly #inherited: Config
  readonly #defaults: Config
  readonly #derive: (config: Config) => Config
  readonly #configs = new WeakMap<Overrides, Config>()

  /** `inherited` returns the value of a key without an override. `derive` has the last word. */
  constructor(
    rows: Rows,
    inherited: (row: OverridingRow) => Value,
    derive = (config: Config) => config,
  ) {
    this.#rows = rows
    this.#derive = derive
    const values = [...rows].map(([key, row]) => [key, inherited(row)])
    this.#inherited = Object.fromEntries(values) as Config
    this.#defaults = derive(this.#inherited)
  }

  /** Returns the config with these overrides. The same overrides yield the same object. */
  with(overrides: Overrides): Config {
    if (overrides.size === 0) return this.#defaults
    let config = this.#configs.get(overrides)
    if (config === undefined) {
      config = this.#derive(applyOverrides(this.#inherited, overrides, this.#rows))
      this.#configs.set(overrides, config)
    }
    return config
  }
}

/**
 * Applies overrides to `base`. Texts that do not parse, for example from a newer version, leave the
 * base value in place.
 */
export function applyOverrides<Config extends object>(
  base: Config,
  overrides: Overrides,
  rows: Rows,
): Config {
  const values = new Map<string, Value>()
  for (const [name, text] of overrides) {
    const row = rows.get(name)
    const parsed = row === undefined ? undefined : parseWithin(row, text)
    if (parsed !== undefined && 'value' in parsed) values.set(name, parsed.value)
  }
  return { ...base, ...Object.fromEntries(values) } as Config
}
