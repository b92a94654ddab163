// What the runner knows of a suite.

export interface Program {
  readonly command: string
  readonly parameters: readonly string[]
  /** A variable that is undefined here is not inherited. */
  readonly environment?: Readonly<Record<string, string | undefined>>
}

export interface Suite {
  readonly name: string
  readonly what: string
  /** The suite counts as hung if none of its checks passes for this long. */
  readonly limitMs: number
  /** True for suites that start their own brokers; the others get an address. */
  readonly ownBroker: boolean
  /** True for suites whose broker also has a Schema Registry. They get its URL. */
  readonly schemaRegistry?: boolean
  /**
   * A suite that keeps the processors `busy` starts beside three that are mostly `waiting`. Only for
   * suites with deadlines that hold on a loaded machine, and whose ports come from `freePort`. A
   * suite without a lane runs alone.
   */
  readonly lane?: 'busy' | 'waiting'
  /**
   * Installs what the suite needs. Throws `ToolchainMissing` if that is not possible on this
   * machine.
   */
  prepare(): Program
}
