import { describe, expect, it } from 'vitest'
import { parseOptions } from '../../../src/cli/parse-options.ts'

const table = {
  topic: { short: 't', argument: 'NAME', doc: '' },
  'topic-id': { argument: 'ID', doc: '' },
  throughput: { argument: 'N', doc: '' },
  describe: { doc: '' },
  state: { argument: 'STATE', isOptional: true, doc: '' },
  'producer-props': { argument: 'KEY=VALUE', takesMany: true, doc: '' },
  'bootstrap-server': { argument: 'HOST', aliases: ['broker-list'], doc: '' },
}
const parse = (...args: string[]) => parseOptions(table, args, { abbreviates: true })

describe('options', () => {
  it('have the forms --name value, --name=value, -n value and -nvalue; the last one counts', () => {
    const given = parse('--topic', 'a', '--topic=b=c', '-t', 'd', '-te')
    expect(given.all('topic')).toEqual(['a', 'b=c', 'd', 'e'])
    expect(given.one('topic')).toBe('e')
  })

  it('may be abbreviated if that is unambiguous', () => {
    expect(parse('--thr', '5').number('throughput')).toBe(5)
    expect(parse('--broker-list', 'h').one('bootstrap-server')).toBe('h')
    expect(() => parse('--t', 'x')).toThrow(
      '--t is ambiguous: --topic or --topic-id or --throughput',
    )
  })

  it('may have one dash, also abbreviated, with a value or by another name', () => {
    const given = parse('-topic', 'a', '-thr=5', '-broker-list', 'h', '-state', '-describe')
    expect(given.order).toEqual(['topic', 'throughput', 'bootstrap-server', 'state', 'describe'])
    expect([given.one('topic'), given.one('throughput')]).toEqual(['a', '5'])
    expect(parse('--topic', '-describe').one('topic')).toBe('-describe')
  })

  it('accept a negative number, but no other option, as their value', () => {
    expect(parse('--throughput', '-1').number('throughput', -1)).toBe(-1)
    expect(() => parse('--topic', '--describe')).toThrow('--topic needs a value')
    expect(() => parse('--topic')).toThrow('--topic needs a value')
  })

  it('may have no value or several', () => {
    const given = parse('--state', '--producer-props', 'a=b', 'c=d', '--describe', 'word')
    expect([given.has('state'), given.one('state')]).toEqual([true, undefined])
    expect(given.all('producer-props')).toEqual(['a=b', 'c=d'])
    expect(given.words).toEqual(['word'])
    expect(parse('--state', 'Empty').one('state')).toBe('Empty')
  })

  it('cause an error that names them if they do not exist', () => {
    expect(() => parse('--tpoic', 'a')).toThrow('unknown option --tpoic')
    expect(() => parse('-x')).toThrow('unknown option -x')
    expect(() => parse('--describe=1')).toThrow('--describe takes no value')
    expect(() => parse('--throughput', 'many').number('throughput')).toThrow(
      '--throughput must be a whole number of at least 0, not "many"',
    )
    expect(() => parse('--throughput', 'many').number('throughput', -Infinity)).toThrow(
      '--throughput must be a whole number, not "many"',
    )
  })

  it('are not what every object inherits', () => {
    expect(() => parse('--constructor')).toThrow('unknown option --constructor')
  })

  it('refer to the help of the command if no option is similar', () => {
    const rules = { command: 'ottla x' }
    expect(() => parseOptions(table, ['--zzz'], rules)).toThrow('--zzz; see ottla x --help')
    expect(() => parseOptions(table, ['-describe'], rules)).toThrow('did you mean --describe?')
  })

  it('end at two dashes', () => {
    expect(parse('--describe', '--', '--topic').words).toEqual(['--topic'])
  })
})
