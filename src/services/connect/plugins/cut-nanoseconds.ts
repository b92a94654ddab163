import { flag } from './key.ts'

export const CUT_NANOSECONDS = 'ottla.cut.nanoseconds'

export const CUT_NANOSECONDS_KEY = flag(
  CUT_NANOSECONDS,
  false,
  'Whether a timestamp is cut to microseconds. Otherwise one with more digits fails the task.',
)
