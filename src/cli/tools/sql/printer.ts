import type { ExactJson } from '../../../base/json/exact-json.ts'

/** Makes the text of one result, a part at a time. */
export interface Printer {
  rows(rows: readonly (readonly ExactJson[])[]): string
  end(): string
}
