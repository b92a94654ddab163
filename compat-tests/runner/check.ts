/**
 * The lines that every suite prints to standard output, as one JSON object each. All other lines
 * are its log.
 */
export type Line = { readonly client: string; readonly version: string } | CheckResult

export interface CheckResult {
  readonly area: string
  readonly test: string
  readonly passed: boolean
  readonly milliseconds?: number
  readonly message?: string
}

/** The subject of a check, which the report of a failure names. */
export type Area =
  | 'metadata'
  | 'produce'
  | 'compression'
  | 'idempotence'
  | 'transactions'
  | 'consume'
  | 'offsets'
  | 'groups'
  | 'consumer groups'
  | 'admin'
  | 'network'
  | 'restart'
  | 'security'

export function print(line: Line): void {
  process.stdout.write(`${JSON.stringify(line)}\n`)
}

/** Runs a check and prints its result; the suite continues after a failure. */
export async function check(area: Area, test: string, body: () => Promise<void>): Promise<void> {
  const start = performance.now()
  const elapsed = () => Math.round(performance.now() - start)
  try {
    await body()
    print({ area, test, passed: true, milliseconds: elapsed() })
  } catch (error) {
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error)
    print({ area, test, passed: false, milliseconds: elapsed(), message })
  }
}

export function isLine(value: unknown): value is Line {
  if (typeof value !== 'object' || value === null) return false
  return ('client' in value && 'version' in value) || ('area' in value && 'passed' in value)
}
