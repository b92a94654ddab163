import { warned } from '../../../src/embed/instruments/chaos-and-check.ts'

/** Resolves to the next warning, even if another file of tests has caused the same in this process. */
export function nextWarning(): Promise<Error> {
  warned.clear()
  return new Promise((resolve) => process.once('warning', resolve))
}
