import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import {
  bodiesOf,
  checkDefinition,
  checkTogether,
  OWN_TAGS,
  wireItems,
} from '../../../protocol/check.ts'
import {
  type BodyJson,
  type DefinitionJson,
  type FieldJson,
  parseRange,
  readDefinitions,
} from '../../../protocol/generator/definitions.ts'

const protocol = fileURLToPath(new URL('../../../protocol', import.meta.url))
const definitions = ['messages', 'stored'].flatMap((folder) =>
  readDefinitions(join(protocol, folder)),
)

describe('our definitions', () => {
  it('follow the rules', () => {
    expect(definitions.flatMap(checkDefinition)).toEqual([])
    expect(checkTogether(definitions)).toEqual([])
  })

  it('describe each message', () => {
    expect(definitions.filter(({ about }) => about.length < 10).map(({ name }) => name)).toEqual([])
  })
})

describe('the rules', () => {
  const problemsWith = (field: Partial<FieldJson>, ...others: FieldJson[]): string[] =>
    checkDefinition({
      name: 'Thing',
      about: 'Only for this test.',
      validVersions: '1-4',
      flexibleVersions: '2+',
      fields: [{ name: 'A', type: 'int32', versions: '1+', ...field }, ...others],
    })

  it('accept a plain field', () => {
    expect(problemsWith({})).toEqual([])
  })

  const other: FieldJson = {
    name: 'B',
    type: 'int32',
    versions: '3+',
    taggedVersions: '3+',
    tag: 0,
  }
  it.each<[string, Partial<FieldJson>, FieldJson[]]>([
    ['is older than its struct', { versions: '0+' }, []],
    ['exists in no version of its struct', { versions: '5+' }, []],
    ['is null where it does not exist', { versions: '2+', nullableVersions: '1+' }, []],
    ['is tagged in a version without tags', { taggedVersions: '1+', tag: 0 }, []],
    ['has a tag or tagged versions, but not both', { tag: 0 }, []],
    ['has a tag or tagged versions, but not both', { taggedVersions: '2+' }, []],
    ['has tag 1, expected 0', { taggedVersions: '2+', tag: 1 }, []],
    ['has tag 0, expected 1', { versions: '3+', taggedVersions: '3+', tag: 0 }, [other]],
    ['is older than the field with the tag below', { taggedVersions: '2+', tag: 1 }, [other]],
    ['leaves the tagged section again', { taggedVersions: '2-3', tag: 0 }, []],
    ['is null by default but never null', { default: null }, []],
    ['has a default that is no int32', { default: '1' }, []],
    ['has a default that is no bool', { type: 'bool', default: 1 }, []],
    ['has the struct C, which is defined twice or not at all', { type: '[]C' }, []],
    ['has fields but is no struct', { fields: [] }, []],
    ['stands twice in one struct', {}, [{ name: 'A', type: 'int8', versions: '1+' }]],
  ])('refuse what %s', (problem, field, others) => {
    expect(problemsWith(field, ...others).join('\n')).toContain(problem)
  })

  it('refuse open-ended versions and limited flexible versions', () => {
    const thing = { name: 'Thing', about: '', fields: [] }
    expect(checkDefinition({ ...thing, validVersions: '0+', flexibleVersions: 'none' })).toEqual([
      'Thing: valid versions must have an end',
    ])
    expect(checkDefinition({ ...thing, validVersions: '0-3', flexibleVersions: '1-2' })).toEqual([
      'Thing: flexible versions never end',
    ])
  })

  it('refuse names and keys used twice', () => {
    const thing = { about: '', validVersions: '0', flexibleVersions: 'none', fields: [] }
    const both = [
      { ...thing, name: 'One', apiKey: 7, recordType: 1 },
      { ...thing, name: 'One', apiKey: 7, recordType: 1 },
    ]
    expect(checkTogether(both)).toEqual([
      'One is defined twice',
      'API key 7 is used twice',
      'record type 1 is used twice',
    ])
  })
})

// Names a folder with definitions of others, for instance a checkout of Kafka's message folder.
const upstream = process.env['OTTLA_UPSTREAM_MESSAGES']

if (upstream !== undefined) {
  /** Their files begin with a licence and have comments between the lines. */
  const readUpstream = (name: string): DefinitionJson | undefined => {
    const path = join(upstream, `${name}.json`)
    if (!existsSync(path)) return undefined
    const text = readFileSync(path, 'utf8').replace(/^\s*\/\/.*$/gm, '')
    return JSON.parse(text) as DefinitionJson
  }

  describe(`compared with ${upstream}`, () => {
    const cases = definitions.flatMap((definition) =>
      bodiesOf(definition).map(([name, body]): [string, DefinitionJson, BodyJson] => [
        name,
        definition,
        body,
      ]),
    )
    const known = cases.filter(([name]) => readUpstream(name) !== undefined)

    it('has definitions to compare', () => {
      expect(known.length).toBeGreaterThan(50)
    })

    it.each(known)('%s is the same on the wire', (name, definition, body) => {
      const theirs = readUpstream(name)
      const [ours, valid] = [parseRange(definition.validVersions), theirs?.validVersions]
      if (theirs?.fields === undefined || valid === undefined) throw new Error(`${name}: no fields`)
      const { first, last } = parseRange(valid)
      expect(parseRange(theirs.flexibleVersions)).toEqual(parseRange(definition.flexibleVersions))
      for (let version = ours.first; version <= ours.last; version++) {
        if (version < first || version > last) continue
        const expected = wireItems({ ...theirs, fields: theirs.fields }, version)
        const items = wireItems(body, version).filter(({ tag = 0 }) => tag < OWN_TAGS)
        expect(items, `version ${version}`).toEqual(expected)
      }
    })
  })
}
