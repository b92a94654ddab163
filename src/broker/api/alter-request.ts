import type { Alteration } from '../../config/alter.ts'

export interface AlterRequest<Config> {
  readonly resources: readonly {
    readonly resourceType: number
    readonly resourceName: string
    readonly configs: readonly Config[]
  }[]
  readonly validateOnly: boolean
}

export interface AlterRules<Config> {
  /** True if overrides that the request does not name return to their defaults. */
  readonly replaceAll: boolean
  readonly alterationOf: (config: Config) => Alteration
}
