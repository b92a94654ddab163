import type { ApiTable } from '../../broker/api/api-row.ts'
import type { Clock } from '../../env/env.ts'
import type { CheckReport, NeededAcl } from './findings.ts'

export interface CheckOptions {
  readonly allow: readonly string[]
  /** The machine's clock. */
  readonly clock: Clock
}

export class Check {
  readonly options: CheckOptions

  constructor(options: CheckOptions) {
    this.options = options
  }

  inside(table: ApiTable): ApiTable {
    return table
  }

  outside(table: ApiTable): ApiTable {
    return table
  }

  begin(): void {}

  async report(_facts: { hasServiceHadClient: boolean }): Promise<CheckReport> {
    return { findings: [], notes: [] }
  }

  neededAcls(): NeededAcl[] {
    return []
  }

  noteLibrary(_topic: string, _did: 'wrote' | 'read'): void {}

  reset(): void {}
}

export function checkLines({ findings, notes }: CheckReport): string[] {
  return [...findings.map(({ kind }) => kind), ...notes]
}

export function aclLines(acls: readonly NeededAcl[]): string[] {
  return acls.map(({ principal }) => principal)
}
