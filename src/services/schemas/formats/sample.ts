import { type ExactJson, exactText, JsonNumber } from '../../../base/json/exact-json.ts'
import { Steps, TooComplex } from './json-schema-steps.ts'

export const MAX_SAMPLE_CHARACTERS = 64 * 1024
/** The most objects and arrays that a sample has inside each other. */
export const MAX_SAMPLE_DEPTH = 32
/** The limit on the work of one attempt. Unions and references multiply the work. */
const MAX_STEPS = 500_000
/** The limit on the schemas that the check of one value may pass through. */
const MAX_CHECKED_DEPTH = 500
/** The depths down to which the attempts have optional parts. Each gives a smaller sample. */
const FULL_DEPTHS = [8, 4, 2, 1, 0]

/** The values that samples of all formats have where the schema leaves the choice. */
export const SAMPLES = {
  string: 'string',
  key: 'key',
  integer: new JsonNumber('1'),
  fraction: new JsonNumber('1.5'),
  timestamp: '2024-12-31T23:59:59Z',
  uuid: '3f2b8c1e-7a4d-4e9b-b6a0-5c1d2e3f4a5b',
} as const

/** The message tells a user why a schema has no sample. */
export class NoSample extends Error {}

/** One attempt at making a sample. */
export interface Attempt {
  /** From this depth on, a sample has only what the schema requires. */
  readonly fullDepth: number
  readonly steps: Steps
}

/**
 * Returns the JSON of the fullest sample that is within the limits. `make` returns undefined if it
 * finds no value, and throws `TooComplex` at a limit. Throws `NoSample`.
 */
export function sampleWithinLimits(make: (attempt: Attempt) => ExactJson | undefined): string {
  let reason = ''
  for (const fullDepth of FULL_DEPTHS) {
    try {
      const sample = make({ fullDepth, steps: new Steps(MAX_STEPS, MAX_CHECKED_DEPTH) })
      if (sample === undefined) {
        throw new NoSample(`no value was found that fits, down to ${MAX_SAMPLE_DEPTH} levels`)
      }
      const text = exactText(sample)
      requireSampleLength(text.length)
      return text
    } catch (error) {
      if (!(error instanceof TooComplex)) throw error
      reason = error.message
    }
  }
  throw new NoSample(`the smallest sample ${reason}`)
}

/** Throws `TooComplex` if a sample, or a part of it, would have too many characters. */
export function requireSampleLength(characters: number): void {
  if (characters <= MAX_SAMPLE_CHARACTERS) return
  throw new TooComplex(`has more than ${MAX_SAMPLE_CHARACTERS} characters`)
}
