import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { avro } from '../../src/services/schemas/formats/avro.ts'
import { InvalidSchema, type ParsedSchema } from '../../src/services/schemas/formats/format.ts'
import { avroPair } from '../../test/unit/services/schemas/arbitrary-avro.ts'
import { check, print } from '../runner/check.ts'
import { avroJars, avroVersion, compatFolder } from '../runner/toolchains.ts'

// Compares the verdicts of the Schema Registry with those of Avro for Java, for generated schemas.
// OTTLA_TEST_SEED generates other schemas, and OTTLA_TEST_RUNS says how many pairs.

interface Parsed {
  readonly text?: string
  readonly error?: string
}

interface Verdict {
  readonly first: Parsed
  readonly second: Parsed
  readonly reads?: readonly [boolean, boolean]
  readonly data?: { readonly hex: string; readonly json: string }
}

const seed = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const numRuns = Number(process.env['OTTLA_TEST_RUNS'] ?? 2_000)
const samples = await fc.sample(fc.noBias(avroPair), { seed, numRuns })
const pairs = samples.map(
  ([one, other]) => [JSON.stringify(one), `/* next */ ${JSON.stringify(other)}`] as const,
)
const program = [
  '-Xmx512m',
  '-XX:TieredStopAtLevel=1',
  '-cp',
  join(avroJars(), '*'),
  join(compatFolder, 'avro/Verdicts.java'),
]
const verdicts: readonly Verdict[] = JSON.parse(
  execFileSync('java', program, {
    input: JSON.stringify(pairs),
    encoding: 'utf8',
    maxBuffer: Infinity,
  }),
)

/**
 * Java leaves out braces in the JSON of a record without fields. In a union with a map, we take
 * the object that names a branch for a value of the map.
 */
const WITHOUT_CLEAR_JSON = /"fields":\[\]|[[,]\{"type":"map"/

function parsed(schema: string): ParsedSchema | undefined {
  try {
    return avro.parse(schema, [])
  } catch (error) {
    if (error instanceof InvalidSchema) return undefined
    throw error
  }
}

function encoded(schema: ParsedSchema, json: string): string | undefined {
  try {
    return schema.fromJson(json).toString('hex')
  } catch (error) {
    return String(error)
  }
}

/**
 * Java does not find a record without a namespace from a namespace inside that record. Stored
 * schemas may rely on it.
 */
function isKnownDifference(ours: ParsedSchema | undefined, error = ''): boolean {
  const name = /Undefined schema: \w+\.(\w+)$/.exec(error)?.[1]
  return name !== undefined && ours?.text.includes(`"type":"record","name":"${name}"`) === true
}

const cases = pairs.map((pair, index) => ({ pair, ours: pair.map(parsed), java: verdicts[index] }))
const schemas = cases.flatMap(({ pair, ours, java }) => [
  { schema: pair[0], ours: ours[0], java: java?.first },
  { schema: pair[1], ours: ours[1], java: java?.second },
])

/** Fails with the shortest differences, or if the generator has not reached the question. */
function compare(
  test: string,
  answers: () => readonly (readonly [about: string, ours: unknown, java: unknown])[],
): Promise<void> {
  return check('admin', test, async () => {
    const all = answers()
    assert.ok(all.length > numRuns / 10, `only ${all.length} cases`)
    const different = all
      .filter(([, ours, java]) => ours !== java)
      .sort(([left], [right]) => left.length - right.length)
    const shown = different
      .slice(0, 8)
      .map(([about, ours, java]) => `${about}\n  ours: ${ours}\n  Java: ${java}`)
    assert.ok(
      different.length === 0,
      `${different.length} of ${all.length} differ:\n${shown.join('\n')}`,
    )
  })
}

print({ client: 'Avro for Java', version: avroVersion })

await compare('the same schemas are valid', () =>
  schemas
    .filter(({ ours, java }) => !isKnownDifference(ours, java?.error))
    .map(({ schema, ours, java }) => [
      `${schema} ${java?.error ?? ''}`,
      ours !== undefined,
      java?.text !== undefined,
    ]),
)

await compare('schemas have the same text', () =>
  schemas.flatMap(({ schema, ours, java }) =>
    ours && java?.text ? [[schema, ours.text, java.text] as const] : [],
  ),
)

await compare('the same changes are compatible', () =>
  cases.flatMap(({ pair, ours: [one, other], java }) => {
    if (!one || !other || !java?.reads) return []
    const reads = [one.problemsReading(other), other.problemsReading(one)].map(
      (each) => each.length === 0,
    )
    return [[pair.join('\n'), reads.join(), java.reads.join()] as const]
  }),
)

await compare("Java's JSON is encoded to Java's bytes", () =>
  cases.flatMap(({ pair, ours: [one], java }) => {
    if (!one || !java?.data || WITHOUT_CLEAR_JSON.test(one.text)) return []
    const { hex, json } = java.data
    return [[`${pair[0]} ${json}`, encoded(one, json), hex] as const]
  }),
)
