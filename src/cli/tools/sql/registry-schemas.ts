import type { ReferencedSchema } from '../../../services/schemas/formats/format.ts'
import { RegistryError, RegistryErrorCode } from '../../../services/schemas/registry-error.ts'
import type { FoundSchema, SchemaFinder } from '../../../services/sql/topics/schema-finder.ts'
import { type RegistryClient, type SchemaText, unless } from '../schemas/registry-client.ts'
import { ToolFailure } from '../tool-failure.ts'

const { SCHEMA_NOT_FOUND, SUBJECT_NOT_FOUND } = RegistryErrorCode
/** A topic's lookups stop after this many misses: any binary value may seem to have an id. */
const MAX_UNKNOWN_IDS = 100

/** Asks a registry over HTTP. Rejects with `ToolFailure`. */
export function schemasOfRegistry(registry: RegistryClient): SchemaFinder {
  const unknown = new Map<string, Set<number>>()
  const complete = async (asked: Promise<SchemaText>): Promise<FoundSchema | undefined> => {
    try {
      const text = await unless([SCHEMA_NOT_FOUND, SUBJECT_NOT_FOUND], asked)
      return text && { ...text, references: await referencedBy(registry, text, new Set()) }
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      throw new ToolFailure(`the registry refuses: ${error.message}`)
    }
  }
  return {
    refresh: async () => undefined,
    async withId(id, topic) {
      const ids = unknown.getOrInsertComputed(topic, () => new Set<number>())
      if (ids.has(id) || ids.size >= MAX_UNKNOWN_IDS || id === 0 || id >= 2 ** 31) return undefined
      const schema = await complete(registry.withId(id))
      if (schema === undefined) ids.add(id)
      return schema
    },
    latest: (subject) => complete(registry.version(subject, 'latest')),
  }
}

/** Resolves to all schemas that one refers to, each once and after those that it refers to. */
async function referencedBy(registry: RegistryClient, text: SchemaText, visited: Set<string>) {
  const all: ReferencedSchema[] = []
  for (const { name, subject, version } of text.references) {
    if (visited.has(name)) continue
    visited.add(name)
    const other = await registry.version(subject, version, true)
    all.push(...(await referencedBy(registry, other, visited)), { name, schema: other.schema })
  }
  return all
}
