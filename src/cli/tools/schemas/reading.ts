import type { Reference } from '../../../services/schemas/formats/format.ts'
import { RegistryErrorCode } from '../../../services/schemas/registry-error.ts'
import type { VersionName } from '../../../services/schemas/schema.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import type { Style } from '../../style.ts'
import { UsageError } from '../../usage-error.ts'
import { type Output, table } from '../ottla/output.ts'
import { ToolFailure } from '../tool-failure.ts'
import { hunksOf } from './hunks.ts'
import { linesOfSchema } from './readable.ts'
import { type RegistryClient, type SchemaText, unless } from './registry-client.ts'

export function versionNamed(word: string): VersionName {
  if (word === 'latest') return word
  if (/^[1-9]\d{0,9}$/.test(word)) return Number(word)
  throw new UsageError(`a version is a number from 1 on, or latest, not "${word}"`)
}

/** Formats a reference in the form that --reference takes. */
function referenceText({ name, subject, version }: Reference): string {
  return `${name}=${subject}:${version}`
}

export async function listSubjects(registry: RegistryClient, options: ParsedOptions) {
  const [pattern = ''] = options.words
  const withDeleted = options.has('deleted')
  const visible = await registry.subjects()
  const subjects = withDeleted ? await registry.subjects(true) : visible
  const latest = await registry.latestOf(
    subjects.filter((it) => it.includes(pattern)),
    withDeleted,
  )
  const isVisible = new Set(visible)
  return table(
    ['subject', 'version', 'id', 'type', ...(withDeleted ? ['state'] : [])],
    latest.map(({ subject, version, id, schemaType }) => [
      ...[subject, version, id, schemaType],
      isVisible.has(subject) ? 'active' : 'deleted',
    ]),
    'no subjects',
  )
}

export async function listVersions(registry: RegistryClient, options: ParsedOptions) {
  const [subject = ''] = options.words
  const withDeleted = options.has('deleted')
  const versions = await registry.versions(subject, withDeleted)
  const visible = new Set(
    await unless([RegistryErrorCode.SUBJECT_NOT_FOUND], registry.numbersOf(subject)),
  )
  return table(
    ['version', 'id', 'type', 'references', ...(withDeleted ? ['state'] : [])],
    versions.map(({ version, id, schemaType, references }) => [
      ...[version, id, schemaType, references.map(referenceText).join(', ') || null],
      visible.has(version) ? 'active' : 'deleted',
    ]),
    'no versions',
  )
}

/** Shows a schema. The text has nothing else, so that it can be saved as a file. */
export async function showSchema(
  registry: RegistryClient,
  options: ParsedOptions,
): Promise<Output> {
  const [subject, version = 'latest'] = options.words
  const id = options.number('id')
  if ((subject === undefined) === (id === undefined)) {
    throw new UsageError('expected either SUBJECT or --id; see ottla schema show --help')
  }
  const found =
    id === undefined
      ? await registry.version(subject ?? '', versionNamed(version), options.has('deleted'))
      : { id, ...(await registry.withId(id)) }
  return {
    json: found,
    text: ({ shown }) => textOfLines(linesOfSchema(found).map((line) => shownLine(line, shown))),
  }
}

export async function compareVersions(
  registry: RegistryClient,
  options: ParsedOptions,
): Promise<Output> {
  const [subject = '', fromWord, toWord = 'latest'] = options.words
  const read = (which: VersionName) => registry.version(subject, which, which !== 'latest')
  const to = await read(versionNamed(toWord))
  const which =
    fromWord === undefined ? (await registry.numbersOf(subject)).at(-2) : versionNamed(fromWord)
  if (which === undefined) throw new ToolFailure(`${subject} has only version ${to.version}`)
  const from = await read(which)
  const linesOf = (text: SchemaText) => [
    ...text.references.map((each) => `// reference ${referenceText(each)}`),
    ...linesOfSchema(text),
  ]
  const diff = hunksOf(linesOf(from).join('\n'), linesOf(to).join('\n'))
  const names = [from, to].map(({ version, id }) => `${subject} version ${version} (id ${id})`)
  const lines =
    diff.length === 0
      ? [`${names.join(' and ')} have the same schema`]
      : [`--- ${names[0]}`, `+++ ${names[1]}`, ...diff]
  return {
    json: { from, to, diff },
    text: (style) => textOfLines(lines.map((line) => painted(shownLine(line, style.shown), style))),
  }
}

function painted(line: string, style: Style): string {
  if (line.startsWith('@@')) return style.dim(line)
  if (line.startsWith('+')) return style.added(line)
  return line.startsWith('-') ? style.removed(line) : line
}

/** Escapes a line for the terminal, but keeps its tabs. */
function shownLine(line: string, shown: (text: string) => string): string {
  return line.split('\t').map(shown).join('\t')
}

function textOfLines(lines: readonly string[]): string {
  return `${lines.join('\n')}\n`
}
