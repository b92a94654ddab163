import type { KafkaClient } from '../../../client/kafka-client.ts'
import { alterScramUser, scramUsers } from '../../../client/users.ts'
import { fileText } from '../../../config/file-text.ts'
import type { ScramMechanism } from '../../../security/sasl/scram.ts'
import { linesOf } from '../../../services/input/lines.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { ClientCommand } from './command.ts'
import { done, table } from './output.ts'
import { remainingAccess } from './remaining-access.ts'

const passwordOptions = {
  password: {
    short: 'p',
    argument: 'PASSWORD',
    doc: 'the password (default: the first line of standard input)',
  },
  mechanism: {
    argument: 'NAME',
    doc: 'SCRAM-SHA-512 or SCRAM-SHA-256 (default: SCRAM-SHA-512, and any other that the user has)',
  },
  iterations: {
    argument: 'N',
    doc: 'iterations of the hash function, 4096 to 16384 (default: 4096)',
  },
} as const satisfies OptionTable

const MECHANISMS = ['SCRAM-SHA-512', 'SCRAM-SHA-256'] as const

export const command: ClientCommand = {
  examples: [
    ['ottla user create shop -p secret', ''],
    ['ottla user create shop < password.txt', 'without showing the password in the process list'],
  ],
  commands: {
    list: {
      words: '',
      wordCount: [0, 0],
      summary: 'list users',
      options: {},
      async run(client) {
        const users = await scramUsers(client)
        return table(
          ['user', 'mechanism', 'iterations'],
          users.flatMap(({ name, credentials }) =>
            credentials.map(({ mechanism, iterations }) => [name, mechanism, iterations]),
          ),
          'no users',
        )
      },
    },
    create: {
      words: 'USER',
      wordCount: [1, 1],
      summary: 'create a user',
      options: passwordOptions,
      async run(client, options, context) {
        const [name = ''] = options.words
        if ((await scramUsers(client, [name])).length > 0) {
          throw new ToolFailure(`the user ${name} exists; ottla user update changes the password`)
        }
        await setPassword(client, name, [MECHANISMS[0]], options, context)
        return done(`created ${name}`)
      },
    },
    update: {
      words: 'USER',
      wordCount: [1, 1],
      summary: 'change the password of a user',
      options: passwordOptions,
      async run(client, options, context) {
        const [name = ''] = options.words
        const held = await requireUser(client, name)
        const warnings = await remainingAccess(client, name, 'update')
        const usual = [...new Set([...held, MECHANISMS[0]])]
        const changed = await setPassword(client, name, usual, options, context)
        for (const kept of held.filter((mechanism) => !changed.includes(mechanism))) {
          warnings.unshift(`${name} keeps the old password for ${kept}`)
        }
        for (const text of warnings) context.complain(`ottla: warning: ${text}`)
        return done(`updated ${name}`)
      },
    },
    delete: {
      words: 'USER',
      wordCount: [1, 1],
      summary: 'delete a user',
      options: {},
      async run(client, options, context) {
        const [name = ''] = options.words
        const remove = await requireUser(client, name)
        const warnings = await remainingAccess(client, name, 'delete')
        for (const each of remove) await alterScramUser(client, name, { remove: [each] })
        for (const text of warnings) context.complain(`ottla: warning: ${text}`)
        return done(`deleted ${name}`)
      },
    },
  },
}

/** Resolves to the user's SCRAM mechanisms. Rejects if the user does not exist. */
async function requireUser(client: KafkaClient, name: string): Promise<ScramMechanism[]> {
  const [found] = await scramUsers(client, [name])
  if (found === undefined) throw new ToolFailure(`there is no user ${name}`)
  return found.credentials.map(({ mechanism }) => mechanism)
}

/** Sets the password for --mechanism, or else for each of `usual`. Resolves to the mechanisms. */
async function setPassword(
  client: KafkaClient,
  name: string,
  usual: readonly ScramMechanism[],
  options: ParsedOptions,
  context: ToolContext,
): Promise<readonly ScramMechanism[]> {
  const word = options.one('mechanism')?.toUpperCase()
  const mechanisms = word === undefined ? usual : MECHANISMS.filter((each) => each === word)
  if (mechanisms.length === 0)
    throw new UsageError(`--mechanism must be ${MECHANISMS.join(' or ')}`)
  const password = options.one('password') ?? (await firstLine(context))
  const iterations = options.number('iterations', 1)
  // Kafka takes only one change of a user in a request.
  for (const mechanism of mechanisms) {
    await alterScramUser(client, name, { set: [{ mechanism, password, iterations }] })
  }
  return mechanisms
}

async function firstLine({ terminal }: ToolContext): Promise<string> {
  for await (const [line = ''] of linesOf(terminal.input())) {
    if (line === '') continue
    try {
      return fileText(Buffer.from(line, 'latin1'))
    } catch {
      throw new UsageError('the password on standard input is not valid UTF-8')
    }
  }
  throw new UsageError('a password is needed, as --password or on standard input')
}
