import { getOrMake } from '../../base/get-or-make.ts'

type Configs = ReadonlyMap<string, string>

/** The configs of all resources of one type while records change them. Copies only what changes. */
export class ChangingConfigs {
  readonly #all: Map<string, Configs>
  readonly #changing = new Map<string, Map<string, string>>()

  constructor(base: ReadonlyMap<string, Configs>) {
    this.#all = new Map(base)
  }

  /** Sets a key, or removes it if `value` is null. */
  change(resourceName: string, key: string, value: string | null): void {
    const configs = getOrMake(
      this.#changing,
      resourceName,
      () => new Map(this.#all.get(resourceName)),
    )
    if (value === null) configs.delete(key)
    else configs.set(key, value)
    if (configs.size === 0) this.#all.delete(resourceName)
    else this.#all.set(resourceName, configs)
  }

  /** The configs by resource name. Resources without configs are not included. */
  get all(): ReadonlyMap<string, Configs> {
    return this.#all
  }
}
