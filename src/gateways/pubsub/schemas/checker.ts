import { InvalidSchema } from '../../../services/schemas/formats/format.ts'
import { RegistryError } from '../../../services/schemas/registry-error.ts'
import { hashOf } from '../../../services/schemas/schema.ts'
import type { JobInput, JobKind, JobResult } from '../../../services/schemas/schema-jobs.ts'
import type { SchemaSource } from '../../../services/schemas/schema-source.ts'
import { LimitExceeded, type SchemaWorkers } from '../../../services/schemas/schema-workers.ts'
import type { Gateway } from '../gateway.ts'
import type { Message } from '../messages/types.ts'
import type { Call } from '../methods.ts'
import { invalid, StatusError } from '../status.ts'
import type { SchemaType } from '../stored.ts'

export interface Definition {
  readonly type: SchemaType
  readonly definition: string
}

const MAX_DEFINITION_BYTES = 300 * 1024
/** The size of one job. It is small because copying it to a worker blocks the event loop. */
const JOB_BYTES = 512 * 1024
const IMPORT = /(?:^|;)[ \t]*import[ \t]*(?:(?:public|weak)[ \t]*)?["']/m

export function definitionOf(schema: Message<'Schema'> | undefined): Definition {
  if (schema === undefined) throw invalid('The schema must be set.')
  const { type, definition } = schema
  if (type !== 'AVRO' && type !== 'PROTOCOL_BUFFER') {
    throw invalid('The type of the schema must be AVRO or PROTOCOL_BUFFER.')
  }
  if (definition === '' || Buffer.byteLength(definition) > MAX_DEFINITION_BYTES) {
    throw invalid(`The definition of a schema has 1 to ${MAX_DEFINITION_BYTES} bytes.`)
  }
  return { type, definition }
}

export function sourceOf({ type, definition }: Definition): SchemaSource {
  const schemaType = type === 'AVRO' ? type : 'PROTOBUF'
  return { key: hashOf(schemaType + definition), schemaType, schema: definition, references: [] }
}

/** Parses, compares and validates in the schema workers. Methods reject with `StatusError`. */
export class Checker {
  readonly #workers: Pick<SchemaWorkers, 'run'>

  constructor({ context }: Gateway) {
    this.#workers = context.schemas
  }

  async checkDefinition(definition: Definition, call: Call): Promise<void> {
    const source = sourceOf(definition)
    const isProtobuf = definition.type === 'PROTOCOL_BUFFER'
    if (isProtobuf && IMPORT.test(source.schema)) throw invalidDefinition('it may not have imports')
    const { flaw } = await this.#run('describe', { source, isNormalizing: false }, call)
    if (flaw !== undefined) throw invalidDefinition(flaw)
    if (!isProtobuf) return
    const [first, ...others] = await this.#run('recordTypes', { source }, call)
    if (first === undefined || others.some(({ name }) => !name.startsWith(`${first.name}.`))) {
      throw invalidDefinition('it must have exactly one top-level message')
    }
  }

  /** Resolves to why one of the two schemas cannot read the other's data, if that is so. */
  async conflictOf(next: SchemaSource, earlier: SchemaSource, call: Call) {
    const [problem] = await this.#run('compare', { source: next, earlier, level: 'FULL' }, call)
    return problem
  }

  /** Returns for each value why it does not fit, or undefined. */
  async mismatchesOf(source: SchemaSource, values: readonly Buffer[], isJson: boolean, call: Call) {
    const mismatches: (string | undefined)[] = []
    while (mismatches.length < values.length) {
      const part: Buffer[] = []
      for (let at = mismatches.length, size = 0; at < values.length && size < JOB_BYTES; at++) {
        size += values[at]!.length
        part.push(values[at]!)
      }
      const lengths = part.map(({ length }) => length)
      const job = { source, data: Buffer.concat(part), lengths, isJson }
      mismatches.push(...(await this.#run('mismatches', job, call)))
    }
    return mismatches
  }

  async #run<Kind extends JobKind>(
    kind: Kind,
    given: JobInput<Kind>,
    { user, remoteAddress, isAborted }: Call,
  ): Promise<JobResult<Kind>> {
    if (isAborted) throw new StatusError('CANCELLED', 'The call was cancelled.')
    try {
      return await this.#workers.run(kind, given, JSON.stringify([user.principal, remoteAddress]))
    } catch (error) {
      if (error instanceof InvalidSchema) throw invalidDefinition(error.message)
      if (error instanceof LimitExceeded) throw invalid(`The check exceeds ${error.message}.`)
      if (!(error instanceof RegistryError)) throw error
      const code = error.status === 429 ? 'RESOURCE_EXHAUSTED' : 'UNAVAILABLE'
      throw new StatusError(code, error.message)
    }
  }
}

function invalidDefinition(reason: string): StatusError {
  return invalid(`Invalid schema definition: ${reason}.`)
}
