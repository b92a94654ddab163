import { describe, expect, it } from 'vitest'
import { startWorker } from '../../../../src/env/node/process/worker-process.ts'
import { SharedSchemas } from '../../../../src/services/schemas/shared-schemas.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { registryOfFile } from './registry-client.ts'

const { send, get, register, inherit, bootstrapServers, warnings } = registryOfFile()
const record = (name: string, ...fields: readonly object[]) => ({ type: 'record', name, fields })

describe('contexts', () => {
  it('have their own ids and subjects', async () => {
    expect(await register('a', 'string')).toMatchObject({ id: 1 })
    expect(await register(':.team:b', 'long')).toMatchObject({ id: 1 })
    const inPath = await send('POST', '/contexts/team/subjects/c/versions', { schema: '"string"' })
    expect(inPath).toMatchObject({ id: 2 })
    expect(await get('/schemas/ids/1')).toEqual({ schema: '"string"' })
    for (const path of [
      '/schemas/ids/1?subject=:.team:b',
      '/schemas/ids/1?subject=:.team:',
      '/schemas/ids/1?subject=b',
      '/contexts/.team/schemas/ids/1',
    ]) {
      expect(await get(path), path).toEqual({ schema: '"long"' })
    }
    expect(await get('/schemas/ids/2')).toMatchObject({ error_code: 40403 })
    expect(await get('/schemas/ids/1/subjects')).toEqual(['a'])
    expect(await get('/contexts')).toEqual(['.', '.team'])
    expect(await get('/contexts?contextPrefix=.t')).toEqual(['.team'])
    expect(await get('/subjects')).toEqual([':.team:b', ':.team:c', 'a'])
    expect(await get('/subjects?subjectPrefix=:.:')).toEqual(['a'])
    expect(await get('/subjects?subjectPrefix=:*:b')).toEqual([':.team:b'])
    expect(await get('/contexts/.team/subjects')).toEqual([':.team:b', ':.team:c'])
    expect(await get('/subjects/b/versions/1')).toMatchObject({ subject: ':.team:b' })
    expect(await send('POST', '/subjects/b', { schema: '"long"' })).toMatchObject({ id: 1 })
  })

  it('are found for records by their topic', { tags: 'system' }, async () => {
    await register('a-value', 'boolean')
    await register(':.team:b-value', 'int')
    const client = await clusterClient(bootstrapServers())
    const schemas = new SharedSchemas(client, startWorker)
    const decoder = schemas.decoder()
    const bytes = Buffer.from([0, 0, 0, 0, 1, 1])
    const texts = ['a', 'b'].map((topic) => decoder.toJson(bytes, { topic }))
    expect(await Promise.all(texts)).toEqual(['true', '-1'])
    schemas.close()
    client.close()
  })

  it('resolve references, and are deleted when they are empty', async () => {
    await register('base', record('Other'))
    await register(':.team:base', record('Base'))
    const references = [{ name: 'Base', subject: 'base', version: 1 }]
    await register(':.team:list', { type: 'array', items: 'Base' }, { references })
    expect(await get('/subjects/:.team:list/versions/1?referenceFormat=qualified')).toMatchObject({
      references: [{ subject: ':.team:base' }],
    })
    expect(await send('DELETE', '/subjects/base')).toEqual([1])
    expect(await send('DELETE', '/subjects/:.team:base')).toMatchObject({ error_code: 42206 })
    expect(await send('DELETE', '/contexts/:.team:')).toMatchObject({ error_code: 42211 })
    for (const path of ['list', 'list?permanent=true', 'base', 'base?permanent=true']) {
      expect(await send('DELETE', `/contexts/team/subjects/${path}`)).toEqual([1])
    }
    expect(await send('DELETE', '/contexts/:.team:')).toBe(204)
    expect(await get('/contexts')).toEqual(['.'])
  })

  it('pass their settings and modes on, and have those of the global one', async () => {
    await send('PUT', '/config/:.__GLOBAL:', { compatibility: 'FULL' })
    await send('PUT', '/config', { compatibility: 'FORWARD' })
    await send('PUT', '/contexts/team/config', { compatibility: 'NONE' })
    for (const [subject, compatibilityLevel] of [
      ['a', 'FORWARD'],
      [':.team:a', 'NONE'],
      [':.other:a', 'FULL'],
    ]) {
      expect(await get(`/config/${subject}?defaultToGlobal=true`)).toEqual({ compatibilityLevel })
    }
    await send('PUT', '/mode/:.team:', { mode: 'READONLY' })
    await send('PUT', '/mode/:.team:b', { mode: 'READONLY' })
    expect(await register(':.team:a', 'int')).toMatchObject({ error_code: 42205 })
    await send('DELETE', '/mode/:.team:?recursive=true')
    expect(await register(':.team:b', 'int')).toMatchObject({ id: 1 })
  })

  it('share their ids with the default one if a registry without contexts began them', async () => {
    const old = { subject: ':.team:a', version: 1, id: 1, schema: '"int"' }
    await inherit([old])
    expect(await register('b', 'long')).toMatchObject({ id: 2 })
    expect(await register(':.team:c', 'string')).toMatchObject({ id: 3 })
    expect(await get('/schemas/ids/1')).toEqual({ schema: '"int"' })
  })

  it.each([':.:', ':.team:', ':*:a', '__GLOBAL', ':.__GLOBAL:a'])(
    'are no subject: %s',
    async (name) => {
      expect(await register(name, 'int')).toMatchObject({ error_code: 42208 })
    },
  )
})

describe('the rest of the API', () => {
  it('sends requests for an alias to its subject', async () => {
    await send('PUT', '/config/short', { alias: 'long-name' })
    await register('short', 'long')
    expect(await get('/config/short')).toMatchObject({ alias: 'long-name' })
    expect(await get('/subjects')).toEqual(['long-name'])
    expect(await get('/subjects/short/versions/1')).toMatchObject({ subject: 'long-name' })
    const check = await send('POST', '/compatibility/subjects/short/versions', { schema: '"int"' })
    expect(check).toEqual({ is_compatible: false })
    expect(await get('/schemas?subjectPrefix=sh&aliases=true')).toMatchObject([
      { subject: 'long-name', aliases: ['short'] },
    ])
  })

  it('obeys query parameters', async () => {
    await register('a', 'long')
    const ruleSet = { domainRules: [{ name: 'r', type: 'CEL' }] }
    const forced = await send('POST', '/subjects/a/versions?force=true', {
      schema: '"int"',
      ruleSet,
    })
    expect(forced).toMatchObject({ version: 2 })
    expect(await get('/schemas/ids/1?fetchMaxId=true')).toEqual({ schema: '"long"', maxId: 2 })
    expect(await get('/schemas?ruleType=CEL')).toMatchObject([{ version: 2 }])
    await send('DELETE', '/subjects/a/versions/1')
    expect(await get('/subjects/a/versions?deletedAsNegative=true')).toEqual([-1, 2])
  })

  it('warns of the settings that it does not obey, and stores the others', async () => {
    const ignored = { validateFields: true, compatibilityPolicy: 'LENIENT' }
    await send('PUT', '/config', { compatibility: 'NONE', validateRules: true, ...ignored })
    expect(await get('/config')).toEqual({ compatibilityLevel: 'NONE', validateRules: true })
    await expect
      .poll(() => warnings.flatMap(({ fields }) => fields['field'] ?? []))
      .toEqual(Object.keys(ignored))
  })

  it.each([
    ['PUT', '/config', { compatability: 'NONE' }, 'compatability'],
    ['PUT', '/config', { normalize: 'yes' }, 'normalize'],
    ['PUT', '/config', { alias: 'a' }, 'alias'],
    ['POST', '/subjects/a/versions', { schema: '"int"', schemaTagsToAdd: [{}] }, 'schemaTagsToAdd'],
    ['POST', '/subjects/a/versions', { schema: '"int"', id: 2 ** 31 }, '"id"'],
    ['POST', '/subjects/a/versions?format=logical', { schema: '"int"' }, 'format=logical'],
    ['POST', '/subjects/a/versions/1/tags', {}, 'tags'],
    ['GET', '/schemas/ids/1?findTags=*', undefined, 'findTags'],
    ['GET', '/subjects?limit=ten', undefined, 'limit'],
  ])('refuses by name what it would have to drop: %s %s %j', async (method, path, body, name) => {
    expect((await send(method, path, body)).message).toContain(name)
    expect(await get('/subjects')).toEqual([])
  })
})
