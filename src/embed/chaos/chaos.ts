import type { ApiTable } from '../../broker/api/api-row.ts'
import type { ChaosKind } from '../../config/chaos-kinds.ts'
import type { Clock } from '../../env/env.ts'
import type { FaultRules } from '../faults/fault-rules.ts'
import type { ChaosReport } from './chaos-report.ts'

export interface ChaosOptions {
  readonly seed: number
  readonly without: readonly ChaosKind[]
  readonly faults: FaultRules
  /** The machine's clock. */
  readonly clock: Clock
}

export class Chaos {
  readonly #options: ChaosOptions

  constructor(options: ChaosOptions) {
    this.#options = options
  }

  around(table: ApiTable): ApiTable {
    return table
  }

  begin(): void {}

  report(): ChaosReport {
    return { seed: this.#options.seed }
  }

  reset(): void {}

  close(): void {}
}

export function chaosLines({ seed }: ChaosReport): string[] {
  return [`chaos had the seed ${seed}`]
}
