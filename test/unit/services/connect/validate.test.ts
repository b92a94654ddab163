import { describe, expect, it } from 'vitest'
import { PatternBudget } from '../../../../src/base/pattern-size.ts'
import type { Config } from '../../../../src/services/connect/plugins/definition.ts'
import { validationData } from '../../../../src/services/connect/rest/plugin-data.ts'
import { topicPattern } from '../../../../src/services/connect/validation/topic-pattern.ts'
import { validate } from '../../../../src/services/connect/validation/validate.ts'

const LAKE = {
  name: 'lake',
  'connector.class': 'io.confluent.connect.s3.S3SinkConnector',
  topics: 'orders',
  's3.bucket.name': 'lake',
  'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
  'flush.size': '3',
}
const reference = (name: string) => `\${env:${name}}`
const messagesFor = (more: Config, resolved?: Config) =>
  validate({ ...LAKE, ...more }, { resolved: resolved && { ...LAKE, ...resolved } }).problems.map(
    ({ message }) => message,
  )

describe('the validation of a connector', () => {
  it('splits a config among its plugins, with defaults and in their spelling', () => {
    const { settings, problems } = validate({
      ...LAKE,
      topics: ' orders, refunds ,orders,',
      'flush.size': ' +07 ',
      'errors.tolerance': 'ALL',
      'errors.deadletterqueue.topic.name': 'bad',
      'key.converter': 'String',
      'key.converter.schemas.enable': 'false',
      'value.converter.schemas.enable': 'False',
      transforms: 'a, a.b',
      'transforms.a.type': 'ExtractNewRecordState',
      'transforms.a.b.type': 'org.apache.kafka.connect.transforms.RegexRouter',
      'transforms.a.b.regex': '(.*)',
      'transforms.a.b.replacement': '$1',
    })
    expect(problems).toEqual([])
    expect(settings).toMatchObject({
      topics: ['orders', 'refunds'],
      connector: { config: { 'flush.size': '7', 'topics.dir': 'topics' } },
      errors: { isTolerant: true, deadLetters: { topic: 'bad', replicationFactor: -1 } },
      keyConverter: { definition: { className: expect.stringMatching(/StringConverter$/) } },
      valueConverter: { config: { 'schemas.enable': 'false' } },
      transforms: [{ alias: 'a' }, { alias: 'a.b', config: { regex: '(.*)' } }],
    })
  })

  it("gives the worker's converter keys only to a connector that names no converter", () => {
    const defaults = {
      'value.converter': 'JsonConverter',
      'value.converter.schemas.enable': 'false',
    }
    const hasSchemas = (more: Config) =>
      validate({ ...LAKE, ...more }, { defaults }).settings?.valueConverter.config['schemas.enable']
    expect([hasSchemas({}), hasSchemas({ 'value.converter': 'Json' })]).toEqual(['false', 'true'])
  })

  it('limits the size of all patterns in a request, but not in a stored config', () => {
    const routers = ['a', 'b', 'c'].flatMap((alias) => [
      [`transforms.${alias}.type`, 'RegexRouter'],
      [`transforms.${alias}.regex`, 'x{1000}'.repeat(8)],
      [`transforms.${alias}.replacement`, 'y'],
    ])
    const config = { ...LAKE, transforms: 'a,b,c', ...Object.fromEntries(routers) }
    expect(validate(config, { budget: new PatternBudget() }).problems).toEqual([
      { key: 'transforms.c.regex', message: expect.stringMatching(/20000 characters together/) },
    ])
    expect(validate(config).problems).toEqual([])
  })

  it('does not search the placeholders that it has put into a message', () => {
    const written = reference('true true:FLAG')
    const keys = Array.from({ length: 10 }, (_, index) => `consumer.override.a${index}`)
    const all = (value: string) => Object.fromEntries(keys.map((key) => [key, value]))
    const wrong = { 'flush.size': 'true' }
    expect(messagesFor({ ...wrong, ...all(written) }, { ...wrong, ...all('true') })).toContain(
      `Invalid value ${written} for configuration flush.size: Expected a whole number`,
    )
  })

  it.each(['_comment', '_comment:', '_comment2'])('takes %s for a comment', (key) => {
    expect(messagesFor({ [key]: 'why it is so' })).toEqual([])
  })

  it.each(['S3SinkConnector', 'S3Sink'])('knows a class as %s', (name) => {
    expect(messagesFor({ 'connector.class': name })).toEqual([])
  })

  it.each<[Config, RegExp]>([
    [{ 'flush.sise': '1' }, /^flush.sise is not supported by S3.*; did you mean flush.size\?$/],
    [{ 'value.converter.schema.enable': 'false' }, /mean value.converter.schemas.enable\?$/],
    [{ 'flush.size': '' }, /^Missing required configuration "flush.size"/],
    [{ 'flush.size': '1.5' }, /^Invalid value 1.5 for configuration flush.size: .*whole number/],
    [{ 'tasks.max': '2147483648' }, /at most 2147483647/],
    [{ 'errors.tolerance': 'some' }, /one of none, all/],
    [{ predicates: 'isTombstone' }, /^Missing required .* "predicates.isTombstone.type"/],
    [{ 'predicates.p.type': 'RecordIsTombstone' }, /predicates does not list p/],
    [{ transforms: 'a', 'transforms.a.type': 'Filter', 'transforms.a.predicate': 'p' }, /not list/],
    [{ transforms: 'a', 'transforms.a.type': 'Filter', 'transforms.a.negate': 'true' }, /needs it/],
    [{ transforms: 'a', 'transforms.a.type': 'Cast' }, /Add \$Key or \$Value/],
    [{ 'value.converter': 'io.apicurio.registry.utils.converter.AvroConverter' }, /ccompat/],
    [{ transforms: 'a' }, /^Missing required configuration "transforms.a.type"/],
    [{ transforms: 'a,a' }, /each once/],
    [{ 'transforms.a.type': 'RegexRouter' }, /transforms does not list a$/],
    [{ transforms: 'a', 'transforms.a.type': 'io.debezium.transforms.Filter' }, /does not have it/],
    [{ name: 'a'.repeat(201) }, /configuration name: Expected up to 200 characters/],
    [{ topics: 'a b' }, /^Invalid value a b for configuration topics/],
    [{ topics: '', 'topics.regex': '(' }, /regular expression/],
    [{ 'errors.deadletterqueue.topic.name': 'orders' }, /must not read its dead letters/],
    [
      { 'connector.class': 'MongoSinkConnector' },
      /It has .*S3Sink.* Kafka Connect itself runs all/,
    ],
    [{ 'connector.class': 'io.aiven.kafka.connect.http.HttpSinkConnector' }, /use a webhook/],
    [JSON.parse('{"__proto__": "x"}'), /^__proto__ is not supported/],
    [{ constructor: 'x' }, /^constructor is not supported/],
  ])('refuses %j', (more, message) => {
    expect(messagesFor(more)).toEqual([expect.stringMatching(message)])
  })

  it('names a thousand unknown keys, and looks for similar ones only for the first', () => {
    const keys = Array.from({ length: 1_000 }, (_, at) => [`store.url${at.toString(36)}`, ''])
    const messages = messagesFor(Object.fromEntries(keys))
    expect([messages.length, messages.filter((it) => it.includes('mean')).length]).toEqual([
      1_000, 20,
    ])
  })

  it('wants either topics or a pattern', () => {
    expect(messagesFor({ topics: '' })[0]).toMatch(/one of topics or topics.regex/)
    expect(messagesFor({ 'topics.regex': '.*' })[0]).toMatch(/Only one/)
  })

  it.each([
    ['(?i)SHOP\\..*', 'shop.a', 'a.shop.b'],
    ['\\Qshop.\\E\\p{Ll}+', 'shop.a', 'shopxa'],
    ['(?!old).*|old1', 'old1', 'old12'],
  ])("reads topics.regex in Java's syntax: %s", (regex, wanted, other) => {
    expect(messagesFor({ topics: '', 'topics.regex': regex })).toEqual([])
    expect([wanted, other].map((it) => topicPattern(regex)?.matches(it))).toEqual([true, false])
  })

  it("names the worker's key for a converter that comes from there", () => {
    const { problems } = validate(LAKE, { defaults: { 'value.converter': 'Jason' } })
    expect(problems.map(({ key }) => key)).toEqual(['ottla.connect.value.converter'])
  })

  it('leaves the words of a message whole that contain a secret', () => {
    const written = { 'flush.size': 'x', 'aws.secret.access.key': reference('KEY') }
    const resolved = { ...written, 'aws.secret.access.key': 'config' }
    expect(messagesFor(written, resolved)).toEqual(messagesFor(written))
  })

  it('leaves a placeholder alone until it is resolved, and never quotes its value', () => {
    const written = { 'flush.size': reference('SIZE'), topics: `a,${reference('TOPICS')}` }
    expect(messagesFor(written)).toEqual([])
    expect(messagesFor(written, { 'flush.size': 'hunter2', topics: 'a,b,hunter 3' })).toEqual([
      `Invalid value ${reference('SIZE')} for configuration flush.size: Expected a whole number`,
      expect.stringMatching(/^Invalid value \$\{env:TOPICS\} for [^3]*$/),
    ])
    expect(messagesFor({ 'aws.secret.acces.key': 'hunter2' }).join()).not.toContain('hunter2')
  })
})

it('a validation has the given value of a key, or else its default', () => {
  const { configs } = validationData('', LAKE, validate(LAKE))
  const values = Object.fromEntries(configs.map(({ value }) => [value.name, value.value]))
  expect(values).toMatchObject({ topics: 'orders', 'topics.dir': 'topics', 's3.region': null })
})
