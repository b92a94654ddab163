import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { formatOf } from '../../../../src/services/schemas/formats/formats.ts'
import { LimitExceeded, SchemaWorkers } from '../../../../src/services/schemas/schema-workers.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { registryOfFile } from './registry-client.ts'

const { send, get, register, inherit, bootstrapServers } = registryOfFile()
const record = (...fields: readonly object[]) => ({ type: 'record', name: 'R', fields })

function watchJobs() {
  const jobs = vi.spyOn(SchemaWorkers.prototype, 'run')
  onTestFinished(() => jobs.mockRestore())
  return jobs
}

describe('versions that another registry has stored', () => {
  const flawed = record({ name: 'a', type: 'string', default: null })

  it('may have flaws that new ones may not', async () => {
    const old = { subject: 'a', version: 1, id: 7, schema: JSON.stringify(flawed) }
    await inherit([old])
    expect(await register('a', flawed)).toMatchObject({ id: 7 })
    const spaced = { schema: JSON.stringify(flawed, null, 2) }
    expect(await send('POST', '/subjects/a', spaced)).toMatchObject({ id: 7 })
    expect(await register('a', record({ name: 'a', type: 'string' }))).toMatchObject({ id: 8 })
    expect(await register('b', flawed)).toMatchObject({ error_code: 42201 })
    await send('PUT', '/config/b', { validateNewSchemas: false })
    expect(await register('b', flawed)).toMatchObject({ id: 7 })
    await send('PUT', '/mode/c', { mode: 'IMPORT' })
    expect(await register('c', flawed, { id: 9 })).toMatchObject({ id: 9 })
  })

  it('are named if they cannot be parsed', async () => {
    const old = { subject: 'a', version: 3, id: 1, schema: '{' }
    await inherit([old])
    expect((await register('a', 'int')).message).toContain("version 3 of subject 'a'")
    expect(await register('b', 'int')).toMatchObject({ id: 2 })
  })

  it('keep their ids whatever their canonical text was, and are parsed once', async () => {
    const fixed = (size: number) => ({ size, name: 'F', type: 'fixed' })
    const spaced = (size: number) => JSON.stringify(fixed(size), null, 1)
    await inherit([1, 2, 3].map((id) => ({ subject: 'a', version: id, id, schema: spaced(id) })))
    expect(await register('b', fixed(3))).toMatchObject({ id: 3, schema: spaced(3) })
    const jobs = watchJobs()
    expect(await register('a', fixed(2))).toMatchObject({ id: 2, version: 2 })
    expect(await register('c', fixed(4))).toMatchObject({ id: 4 })
    expect(jobs, 'only for the given schemas').toHaveBeenCalledTimes(2)
  })

  it('are found as text and as a descriptor, each by its own id if it has one', async () => {
    const schemaType = 'PROTOBUF'
    const text = 'syntax = "proto3"; message Ping { string id = 1; }'
    const descriptor = formatOf(schemaType).parse(text, []).serialized
    const versions = [
      { subject: 'a', version: 1, id: 1, schemaType, schema: text },
      { subject: 'b', version: 1, id: 1, schemaType, schema: text },
      { subject: 'b', version: 2, id: 2, schemaType, schema: descriptor },
    ]
    await inherit(versions)
    const lookUp = (path: string, schema: unknown) => send('POST', path, { schemaType, schema })
    expect(await lookUp('/subjects/a', descriptor)).toMatchObject({ id: 1, schema: descriptor })
    expect(await lookUp('/subjects/a?normalize=true', `${text}\n`)).toMatchObject({ id: 1 })
    expect(await lookUp('/subjects/b', descriptor)).toMatchObject({ id: 2 })
    expect(await lookUp('/subjects/b', `// Again.\n${text}`)).toMatchObject({ id: 1 })
  })

  it('are found by their descriptor, with options that a reference declares', async () => {
    const schemaType = 'PROTOBUF'
    const options = `syntax = "proto3"; import "google/protobuf/descriptor.proto";
      extend google.protobuf.FieldOptions { bool personal = 50101; }`
    const text =
      'syntax = "proto3"; import "o.proto"; message M { string a = 1 [(personal) = true]; }'
    const references = [{ name: 'o.proto', subject: 'o', version: 1 }]
    await send('POST', '/subjects/o/versions', { schemaType, schema: options })
    await send('POST', '/subjects/a/versions', { schemaType, schema: text, references })
    const { serialized } = formatOf(schemaType).parse(text, [{ name: 'o.proto', schema: options }])
    const found = await send('POST', '/subjects/a', { schemaType, schema: serialized, references })
    expect(found).toMatchObject({ id: 2 })
  })
})

describe('limits', () => {
  it('lists and deletes a subject that is larger than a batch', async () => {
    const numbers = Array.from({ length: 60 }, (_, at) => at + 1)
    const schema = (id: number) => JSON.stringify({ ...record(), doc: `${id}`.repeat(20_000) })
    await inherit(numbers.map((id) => ({ subject: 'a', version: id, id, schema: schema(id) })))
    expect(await get('/schemas')).toMatchObject(numbers.map((id) => ({ id })))
    expect(await send('DELETE', '/subjects/a')).toEqual(numbers)
    expect(await get('/subjects/a/versions?deletedOnly=true')).toEqual(numbers)
    expect(await send('DELETE', '/subjects/a?permanent=true')).toEqual(numbers)
    expect(await register('a', 'int')).toMatchObject({ version: 1 })
    expect(await get('/subjects/a/versions')).toEqual([1])
  })

  it('refuses a schema that is larger than a batch, and goes on', async () => {
    const large = { ...record(), doc: 'x'.repeat(1_048_400) }
    expect(await register('a', large)).toMatchObject({ error_code: 42209 })
    expect(await register('a', 'int')).toMatchObject({ id: 1 })
  })

  it('gives out no id that the wire format cannot hold', async () => {
    await send('PUT', '/mode/a', { mode: 'IMPORT' })
    await register('a', 'int', { id: 2 ** 31 - 1 })
    expect(await register('b', 'long')).toMatchObject({ error_code: 42205 })
  })

  it('answers others while a schema takes long, and then names the limit', async () => {
    await register('a', 'int')
    let refuse: (error: Error) => void = () => undefined
    const jobs = watchJobs().mockReturnValueOnce(new Promise((_, reject) => (refuse = reject)))
    const slow = register('b', record({ name: 'slow', type: 'int' }))
    await expect.poll(() => jobs).toHaveBeenCalled()
    expect(await get('/schemas/ids/1')).toEqual({ schema: '"int"' })
    expect(await register('a', 'long')).toMatchObject({ id: 2 })
    refuse(new LimitExceeded('the limit of 5000 ms'))
    expect(await slow).toEqual({
      error_code: 42209,
      message: 'Parsing the schema takes more than the limit of 5000 ms',
    })
  })
})

describe('a topic whose first records were deleted', () => {
  const subjects = ['a', 'b', ':.team:c']
  const versions = [1, 2, 1].map((id, at) => ({ subject: subjects[at]!, version: 1, id }))

  async function inheritFrom(offset: number): Promise<void> {
    await inherit(versions.map((each) => ({ schema: '"int"', ...each })))
    const client = await clusterClient(bootstrapServers())
    const [deleted] = await deleteRecords(client, [{ topic: '_schemas', partition: 0, offset }])
    client.close()
    expect(deleted?.lowWatermark).toBe(offset)
  }

  it.each([2, 3])('gives new schemas ids above the log start of %i', async (offset) => {
    await inheritFrom(offset)
    expect(await register('d', 'string')).toMatchObject({ id: offset + 1 })
    expect(await register('e', 'long')).toMatchObject({ id: offset + 2 })
    expect(await register(':.other:d', 'string')).toMatchObject({ id: offset + 1 })
    await send('PUT', '/mode/b', { mode: 'IMPORT' })
    expect(await register('b', 'int', { id: 2, version: 1 })).toMatchObject({ id: 2 })
  })

  it('does not serve the schema of another context for a lost id', async () => {
    await inheritFrom(2)
    expect(await get('/schemas/ids/1?subject=:.team:')).toEqual({ schema: '"int"' })
    expect(await get('/schemas/ids/1')).toMatchObject({ error_code: 40403 })
  })
})
