import { RE2JS } from 're2js'
import { describe, expect, test, vi } from 'vitest'
import { compileRe2, RE2JSException } from '../../../src/base/re2.ts'

const NAMES = Array.from({ length: 200 }, (_, index) => `\\Qregion[${index}\\E`)

describe('compileRe2', () => {
  test.each([
    ['names of topics', '(?i)(prod|test)-[a-zA-Z0-9._-]{1,249}\\.[a-zA-Z0-9._-]{1,249}'],
    ['letters of all languages', '[\\p{L}\\p{N}]{1,249}\\x{1234}{20}'],
    ['a long list', NAMES.join('|')],
  ])('accepts %s', (_, pattern) => {
    expect(compileRe2(pattern).programSize()).toBeLessThan(10_000)
  })

  test.each([
    ['many repetitions', 'x{1000}'.repeat(500)],
    ['nested repetitions', '(?:(?:abcdefghijk){100}){10}'],
    ['a repeated group with a class of brackets', '(?:[])]abcdefghijk){1000}'],
    ['a repeated group with a named class', '(?:[[:alpha:])]abcdefghijk){1000}'],
    ['a repeated group with quoted text', '(?:\\Q)abcdefghijk\\E){1000}'],
    ['a repeated group with an escape', '(?:\\)abcdefghijk){900,}'],
    ['a repetition after flags', '(?:abcdefghijk)(?i){1000}'],
    ['a repetition after empty quoted text', '(?:abcdefghijk)\\Q\\E{1000}'],
    ['a repetition of a repetition', '(?:abcdefghijk){100}(?i){10}'],
    ['a repetition of a star', '(?:abcdefghijk)*(?i){1000}'],
    ['repetitions after an endless number', `{0${'9'.repeat(310)}}${'x{1000}'.repeat(20)}`],
    [
      'repetitions after an endless length',
      `x${'{0}(?i){999}(?i)'.repeat(110)}{1}${'x{1000}'.repeat(20)}`,
    ],
    [
      'repetitions after a range that ends like a named class',
      `[+-[:alpha:]${'x{1000}'.repeat(20)}`,
    ],
    [
      'a repeated group with a named class after a range',
      '(?:[!-\\x41-[:alpha:])]abcdefghijk){1000}',
    ],
    ['many wide ranges', '(?i)[!-\uffff]'.repeat(20)],
    ['many wide ranges in hexadecimal', '(?i)[!-\\x{ffff}]'.repeat(20)],
    ['many Unicode classes', '\\pL\\PL'.repeat(10)],
    ['a very long text', 'a'.repeat(10_001)],
  ])('refuses %s without compiling it', (_, pattern) => {
    const compile = vi.spyOn(RE2JS, 'compile')
    expect(() => compileRe2(pattern)).toThrow(RE2JSException)
    expect(compile).not.toHaveBeenCalled()
  })
})
