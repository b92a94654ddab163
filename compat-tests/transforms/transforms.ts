// Gives the same configs and records to the transforms of Kafka and Debezium and to ours.
// OTTLA_TEST_SEED chooses other random cases, and OTTLA_TEST_RUNS says how many of each kind.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import * as fc from 'fast-check'
import {
  exactText,
  isExactObject,
  parseExactJson,
  sortKeys,
} from '../../src/base/json/exact-json.ts'
import type { ConnectRecord } from '../../src/services/connect/data/record.ts'
import type { Data } from '../../src/services/connect/data/schema.ts'
import { DataError } from '../../src/services/connect/errors.ts'
import {
  KAFKA_TRANSFORMS,
  PREDICATES,
} from '../../src/services/connect/transforms/kafka-definitions.ts'
import { converterOf, problemsOf } from '../../test/unit/services/connect/open-plugins.ts'
import {
  BAD,
  chainOf,
  configOf,
  EXAMPLES,
  recordOf,
} from '../../test/unit/services/connect/transforms/examples.ts'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { compatFolder, kafkaJars, kafkaVersion, SHORT_LIVED_JVM } from '../runner/toolchains.ts'
import { debeziumJars, debeziumVersion } from '../servers/debezium.ts'
import { type Case, RANDOM } from './random-cases.ts'

interface Result extends Partial<ReturnType<typeof written>> {
  readonly outcome: string
  readonly reason?: string
}

const seed = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 100)
/** Cast refuses these, where Java gives another value. `EXAMPLES` has the limits. */
const REFUSED_ON_PURPOSE = /cannot hold the number exactly|neither true nor false/
/** Java gives null for a field that JSON lacks. */
const ABSENT = /^there is no field/

const { toBytes } = await converterOf('JsonConverter', { 'replace.null.with.default': 'false' })

function written({ topic, partition, timestampMs, key, value, headers }: ConnectRecord) {
  const textOf = (data: Data) => String(toBytes('t', data))
  return {
    place: [topic, partition, timestampMs],
    key: textOf(key),
    value: textOf(value),
    headers: headers.map(({ key, data }) => [key, textOf(data)] as const),
  }
}

function ours({ config, record }: Case): Result {
  const [problem] = problemsOf(config)
  if (problem !== undefined) return { outcome: 'bad config', reason: problem.message }
  try {
    const result = chainOf(config)(record)
    return result ? { outcome: 'record', ...written(result) } : { outcome: 'dropped' }
  } catch (error) {
    if (error instanceof DataError) return { outcome: BAD, reason: error.message }
    throw error
  }
}

/** Java keeps an object in a hash map. The order of a struct shows in its schema. */
function comparable({ outcome, place, key, value, headers = [] }: Result): string {
  const ordered = (text = 'null') => exactText(sortKeys(parseExactJson(text)))
  const texts = headers.map(([name, text]) => `${name}=${ordered(text)}`)
  return [outcome, place, ordered(key), ordered(value), ...texts].join('\n')
}

function assertSame(one: Case, own: Result, java: Result): void {
  if (comparable(own) === comparable(java)) return
  const shown = [{ outcome: 'given', ...written(one.record) }, own, java].map(
    (it: Result) => `${it.reason ?? ''} ${comparable(it)}`,
  )
  assert.fail(`${JSON.stringify(one.config)}\n${shown[0]}\nours: ${shown[1]}\nJava: ${shown[2]}`)
}

function payloadOf({ outcome, value }: Result): string {
  if (value === undefined) return outcome
  const json = parseExactJson(value)
  return exactText(isExactObject(json) ? json['payload']! : json)
}

/** Gives Java's transforms our default. Those without that key ignore it. */
function keepingNull(config: Case['config']): Case['config'] {
  const keys = Object.keys(config).flatMap((key) => /^transforms\.[^.]+\.(?=type$)/.exec(key) ?? [])
  const defaults = keys.map((prefix) => [`${prefix}replace.null.with.default`, 'false'])
  return { ...Object.fromEntries(defaults), ...config }
}

const examples = EXAMPLES.map(([type, config, value]) => ({
  config: configOf({ type, ...config }),
  record: recordOf(value),
}))
const groups = await Array.fromAsync(Object.entries(RANDOM), async ([name, cases]) => ({
  name,
  cases: await fc.sample(cases, { seed, numRuns }),
}))
const input = [...examples, ...groups.flatMap(({ cases }) => cases)]
  .map(({ config, record }) =>
    JSON.stringify({
      config: keepingNull(config),
      offset: record.origin?.offset,
      ...written(record),
    }),
  )
  .join('\n')
const options = [
  ...['-Dlog4j2.level=OFF', '-Duser.timezone=UTC', '-Duser.language=en', '-Duser.country=US'],
  ...['-cp', [kafkaJars(), debeziumJars()].map((folder) => join(folder, '*')).join(':')],
]
const program = join(compatFolder, 'transforms/Chain.java')
const { stdout } = await run('java', [...SHORT_LIVED_JVM, ...options, program], { input })
const [plugins = '', ...lines] = String(stdout).trim().split('\n')
const results = lines.map((line): Result => JSON.parse(line))

print({ client: 'transforms of Connect', version: `${kafkaVersion}, Debezium ${debeziumVersion}` })

await check('admin', "has each of Kafka's transforms and predicates, with all keys", async () => {
  const own = [...KAFKA_TRANSFORMS, ...PREDICATES].map(({ className, keys }) => {
    const names = keys.map(({ name }) => name).filter((name) => !/^(black|white)list$/.test(name))
    return `${className} ${names.sort()}`
  })
  const java = Object.entries<string[]>(JSON.parse(plugins)).map(
    ([name, keys]) => `${name} ${keys.sort()}`,
  )
  assert.deepEqual(own.sort(), java.sort())
})

await check('produce', 'examples: the same as in Java, or the stated difference', async () => {
  const javas = results.splice(0, examples.length)
  assert.deepEqual(
    javas.map(payloadOf),
    EXAMPLES.map(([, , , result, inJava]) => inJava ?? result),
  )
  for (const [index, one] of examples.entries()) {
    if (EXAMPLES[index]![4] === undefined) assertSame(one, ours(one), javas[index]!)
  }
})

for (const { name, cases } of groups) {
  await check('produce', `${name}: the same records, schemas and refusals`, async () => {
    let records = 0
    for (const [index, java] of results.splice(0, cases.length).entries()) {
      const own = ours(cases[index]!)
      const { key, value } = cases[index]!.record
      const hasJson = key.schema === null || value.schema === null
      if (hasJson && ABSENT.test(own.reason ?? '')) continue
      if (!REFUSED_ON_PURPOSE.test(own.reason ?? '')) assertSame(cases[index]!, own, java)
      if (own.outcome === 'record') records++
    }
    assert.ok(records > cases.length / 10, `only ${records} cases give a record`)
  })
}
