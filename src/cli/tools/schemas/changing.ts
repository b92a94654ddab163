import type { Reference } from '../../../services/schemas/formats/format.ts'
import { COMPATIBILITY_LEVELS } from '../../../services/schemas/levels.ts'
import { RegistryError, RegistryErrorCode } from '../../../services/schemas/registry-error.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { done, type Output } from '../ottla/output.ts'
import { ToolFailure } from '../tool-failure.ts'
import { versionNamed } from './reading.ts'
import { type RegistryClient, type SchemaText, unless, type Version } from './registry-client.ts'
import { readSchema } from './schema-file.ts'

const { SUBJECT_NOT_FOUND, VERSION_NOT_FOUND, INCOMPATIBLE_SCHEMA, INVALID_SCHEMA } =
  RegistryErrorCode

interface Candidate {
  readonly subject: string
  readonly file: string
  readonly schema: SchemaText
  readonly normalize: boolean
}

export function registerSchema(
  registry: RegistryClient,
  options: ParsedOptions,
  context: ToolContext,
) {
  return withCandidate(registry, options, context, async (candidate) => {
    const { subject, schema, normalize } = candidate
    const known = await registry.lookUp(subject, schema, normalize)
    const stored =
      known ?? (await unless([INCOMPATIBLE_SCHEMA], registry.register(subject, schema, normalize)))
    if (stored === undefined) {
      const problems = await registry.problems(subject, schema, normalize)
      throw new ToolFailure((await refusalOf(registry, candidate, problems)).join('\n'))
    }
    const { version, id, schemaType } = stored
    return done(
      known === undefined
        ? `registered version ${version} of ${subject}, with id ${id}`
        : knownText(candidate, known),
      { subject, version, id, schemaType, isNew: known === undefined },
    )
  })
}

/** Checks a schema's compatibility. Without --version, it fails exactly when registering would. */
export function checkSchema(
  registry: RegistryClient,
  options: ParsedOptions,
  context: ToolContext,
) {
  const word = options.one('version')
  const against = word === undefined ? undefined : versionNamed(word)
  return withCandidate(registry, options, context, async (candidate) => {
    const { subject, file, schema, normalize } = candidate
    const passed = (sentence: string) => done(sentence, { subject, compatible: true, problems: [] })
    const known = against ? undefined : await registry.lookUp(subject, schema, normalize)
    if (known !== undefined) return passed(knownText(candidate, known))
    const problems = await registry.problems(subject, schema, normalize, against)
    if (problems.length > 0) {
      const lines = await refusalOf(registry, candidate, problems)
      return {
        isFailure: true,
        json: { subject, compatible: false, problems },
        text: ({ shown }) => `${lines.map(shown).join('\n')}\n`,
      }
    }
    // A new subject is reported as such, so that a misspelled one does not pass unnoticed.
    if ((await unless([SUBJECT_NOT_FOUND], registry.numbersOf(subject))) === undefined) {
      return passed(
        `${file} would be the first version of ${subject}${await registry.hintFor(subject)}`,
      )
    }
    return passed(
      `${file} is compatible with ${subject} (${(await registry.level(subject)).level})`,
    )
  })
}

function knownText({ file, subject }: Candidate, { version, id }: Version): string {
  return `${file} is version ${version} of ${subject} already, with id ${id}`
}

async function refusalOf(
  registry: RegistryClient,
  { subject, file }: Candidate,
  problems: readonly string[],
) {
  const { level } = await registry.level(subject)
  const reasons = problems.map((problem) =>
    problem.replace(/^oldSchemaVersion: /, 'compared with version '),
  )
  return [
    `${file} is not compatible with ${subject} (${level}):`,
    ...reasons.map((it) => `  ${it}`),
  ]
}

async function withCandidate(
  registry: RegistryClient,
  options: ParsedOptions,
  context: ToolContext,
  run: (candidate: Candidate) => Promise<Output>,
): Promise<Output> {
  const [subject = '', path = ''] = options.words
  const text = await readSchema(path, options, context)
  const references = await Promise.all(
    options.all('reference').map((it) => referenceOf(registry, it)),
  )
  const file = path === '-' ? 'the schema' : path
  try {
    const normalize = options.has('normalize')
    return await run({ subject, file, normalize, schema: { ...text, references } })
  } catch (error) {
    const isInvalid = error instanceof RegistryError && error.code === INVALID_SCHEMA
    throw isInvalid ? new ToolFailure(`${file}: ${error.message}`) : error
  }
}

async function referenceOf(registry: RegistryClient, word: string): Promise<Reference> {
  const [, name, subject, version = 'latest'] =
    /^([^=]+)=(.+?)(?::(\d+|latest))?$/s.exec(word) ?? []
  if (name === undefined || subject === undefined) {
    throw new UsageError(`--reference must be NAME=SUBJECT or NAME=SUBJECT:VERSION, not "${word}"`)
  }
  const missing = [SUBJECT_NOT_FOUND, VERSION_NOT_FOUND]
  const found = await unless(missing, registry.version(subject, versionNamed(version)))
  if (found !== undefined) return { name, subject, version: found.version }
  throw new ToolFailure(`the reference ${word} leads to no schema: register that first`)
}

export async function showOrSetLevel(
  registry: RegistryClient,
  options: ParsedOptions,
): Promise<Output> {
  const [subject] = options.words
  const word = options.one('set')
  const wanted = COMPATIBILITY_LEVELS.find((it) => it === word?.toUpperCase().replace('-', '_'))
  if (word !== undefined && (wanted === undefined || options.has('reset'))) {
    throw new UsageError(
      `expected --reset, or --set with one of ${COMPATIBILITY_LEVELS.join(', ')}`,
    )
  }
  if (wanted !== undefined || options.has('reset')) await registry.setLevel(subject, wanted)
  const { level, isInherited } = await registry.level(subject)
  const origin = isInherited ? ', as for all subjects' : ''
  return done(`${subject ?? 'all subjects'}: ${level}${origin}`, {
    subject: subject ?? null,
    level,
    isInherited,
  })
}

export async function deleteSchemas(
  registry: RegistryClient,
  options: ParsedOptions,
): Promise<Output> {
  const [subject = '', word] = options.words
  const permanent = options.has('permanent')
  const versions = await registry.delete(
    subject,
    word === undefined ? undefined : versionNamed(word),
    permanent,
  )
  const which = `${versions.length === 1 ? 'version' : 'versions'} ${versions.join(', ')}`
  const effect = permanent ? ' for good' : '; records can still be decoded'
  return done(`deleted ${which} of ${subject}${effect}`, { subject, versions, permanent })
}
