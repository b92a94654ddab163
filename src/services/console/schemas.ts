import type { StoredSchema } from '../schemas/schema.ts'
import type { SampleData, SchemaData, SubjectData, SubjectDetails } from './data.ts'
import { promptly } from './outages.ts'
import { authorizeSchemas, type ConsoleRequest, numberIn } from './request.ts'

export async function subjectsData(request: ConsoleRequest): Promise<SubjectData[]> {
  const rights = await authorizeSchemas(request)
  const { log, stored } = request.encoder.schemas
  await promptly(request.client, log.catchUp())
  return stored.subjects.flatMap((subject) => {
    const versions = stored.versionsOf(subject, false)
    const latest = versions.at(-1)
    return latest === undefined || !rights.may('READ', subject)
      ? []
      : [{ subject, versions: versions.length, ...versionData(latest) }]
  })
}

export async function subjectDetails(request: ConsoleRequest): Promise<SubjectDetails> {
  const rights = await authorizeSchemas(request)
  const { schemas } = request.encoder
  const { subject } = await promptly(
    request.client,
    schemas.find({ subject: request.name }, rights),
  )
  const compatibility = request.offers?.registry?.compatibilityOf(subject)
  return {
    subject,
    compatibility,
    versions: schemas.stored.versionsOf(subject, false).map(versionData),
  }
}

export async function schemaData(request: ConsoleRequest): Promise<SchemaData> {
  const rights = await authorizeSchemas(request)
  const version = numberIn(request.parameters['version'])
  const found = await promptly(
    request.client,
    request.encoder.schemaOf({ subject: request.name, version }, rights),
  )
  return { ...versionData(found), schema: found.schema, references: found.references }
}

/** Returns a sample value of a version. The query's `message` chooses a Protobuf message. */
export async function sampleData(request: ConsoleRequest): Promise<SampleData> {
  const rights = await authorizeSchemas(request)
  const { encoder, name: subject, callerName: client, query } = request
  const version = numberIn(request.parameters['version'])
  const messageName = query.get('message') || undefined
  const schema = await promptly(request.client, encoder.schemaOf({ subject, version }, rights))
  return encoder.sample(schema, { client, messageName })
}

function versionData({ version, id, schemaType }: StoredSchema) {
  return { version, id, schemaType }
}
