import { COMPATIBILITY_LEVELS } from '../../../services/schemas/levels.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import type { ToolContext } from '../context.ts'
import { checkSchema, deleteSchemas, registerSchema, showOrSetLevel } from '../schemas/changing.ts'
import { compareVersions, listSubjects, listVersions, showSchema } from '../schemas/reading.ts'
import type { RegistryClient } from '../schemas/registry-client.ts'
import { fileOptions } from '../schemas/schema-file.ts'
import { registryOptions, withRegistry } from '../schemas/with-registry.ts'
import type { ClientCommand, Command } from './command.ts'
import type { Output } from './output.ts'

const deletedOption = { deleted: { doc: 'also what is deleted, but not for good' } } as const
const candidateOptions = {
  reference: {
    argument: 'NAME=SUBJECT[:VERSION]',
    doc: 'a type, import or $ref of the file, and where it is registered (default: the latest version); repeatable',
  },
  normalize: { doc: 'take schemas that are only written differently for the same' },
  ...fileOptions,
} as const satisfies OptionTable

interface SchemaCommand extends Pick<Command, 'words' | 'wordCount' | 'summary' | 'options'> {
  readonly writes?: (options: ParsedOptions) => boolean
  readonly use: (
    registry: RegistryClient,
    options: ParsedOptions,
    context: ToolContext,
  ) => Promise<Output>
}

function commandOf({ writes, use, ...facts }: SchemaCommand): Command {
  return {
    ...facts,
    options: { ...facts.options, ...registryOptions },
    run: (client, options, context) =>
      withRegistry(
        { client, options, context, isWriting: writes?.(options) ?? false },
        (registry) => use(registry, options, context),
      ),
  }
}

export const command: ClientCommand = {
  examples: [
    ['ottla schema register orders-value order.avsc', 'for the values of orders'],
    ['ottla schema check orders-value order.avsc', 'exit code 1 if it would be refused'],
    ['ottla schema diff orders-value', 'what the latest version has changed'],
    ['ottla schema compatibility orders-value --set FULL', ''],
  ],
  commands: {
    list: commandOf({
      words: '[PATTERN]',
      wordCount: [0, 1],
      summary: 'list subjects, or those that contain PATTERN',
      options: deletedOption,
      use: listSubjects,
    }),
    versions: commandOf({
      words: 'SUBJECT',
      wordCount: [1, 1],
      summary: 'list the versions of a subject',
      options: deletedOption,
      use: listVersions,
    }),
    show: commandOf({
      words: '[SUBJECT [VERSION]]',
      wordCount: [0, 2],
      summary: 'print a schema (default: the latest version)',
      options: {
        id: { argument: 'ID', doc: 'the schema with this id, as records name it' },
        ...deletedOption,
      },
      use: showSchema,
    }),
    diff: commandOf({
      words: 'SUBJECT [FROM [TO]]',
      wordCount: [1, 3],
      summary: 'compare two versions (default: the last two)',
      options: {},
      use: compareVersions,
    }),
    register: commandOf({
      words: 'SUBJECT FILE',
      wordCount: [2, 2],
      summary: 'add a version, unless the subject has it',
      options: candidateOptions,
      writes: () => true,
      use: registerSchema,
    }),
    check: commandOf({
      words: 'SUBJECT FILE',
      wordCount: [2, 2],
      summary: 'exit with 1 unless a file is valid and compatible',
      options: {
        version: {
          argument: 'VERSION',
          doc: 'only with this version (default: as the level says)',
        },
        ...candidateOptions,
      },
      use: checkSchema,
    }),
    compatibility: commandOf({
      words: '[SUBJECT]',
      wordCount: [0, 1],
      summary: 'show or set the level of a subject, or of all',
      options: {
        set: {
          argument: 'LEVEL',
          doc: `${COMPATIBILITY_LEVELS.slice(0, -1).join(', ')} or ${COMPATIBILITY_LEVELS.at(-1)}`,
        },
        reset: { doc: 'remove the level and other settings, so that the defaults apply' },
      },
      writes: (options) => options.has('set') || options.has('reset'),
      use: showOrSetLevel,
    }),
    delete: commandOf({
      words: 'SUBJECT [VERSION]',
      wordCount: [1, 2],
      summary: 'delete a subject, or one version',
      options: {
        permanent: { doc: 'for good: records with these schemas cannot be decoded any more' },
      },
      writes: () => true,
      use: deleteSchemas,
    }),
  },
}
