// Reads the topics and users that the commands of a service would create.
import { posix } from 'node:path'
import { topicKeyRows } from '../../config/keys.ts'
import { parseValue } from '../../config/value.ts'
import type { ScramUser } from '../../launch/cluster-spec.ts'
import { hostsIn, type Topic } from './broker-service.ts'
import type { Container } from './container.ts'
import type { Notes } from './notes.ts'
import type { Command } from './shell-script.ts'
import { UNKNOWN } from './shell-words.ts'
import { refusal } from './values.ts'

const TOPIC_NAME = /^[\w.-]{1,249}$/
const SERVERS = ['--bootstrap-server', '--zookeeper', '--brokers', '-X']
const OF_CONNECTION = [...SERVERS, '--command-config', '--user', '--password']
/** Matches the commands of Kafka's tools and of rpk that change a cluster. */
const CHANGES =
  / --(create|alter|add|add-scram)[ =]|console-producer| (topic (create|produce|alter-config|add-partitions)|(acl|user) create|config (set|import)) /
/** The flags of rpk that have no value. */
const SWITCH = /^(--(if-not-exists|dry|verbose|tls-enabled)|-[dv])$/

/** What one command creates, and the hosts that it connects to. */
export interface Setup {
  readonly hosts: readonly string[]
  readonly topics?: readonly Topic[]
  readonly users?: readonly ScramUser[]
}

/** Returns the values of an option, written as `--name value` or `--name=value`. */
export function valuesAfter(words: readonly string[], ...names: readonly string[]): string[] {
  return words.flatMap((word, index) => {
    if (names.includes(word)) return words[index + 1] ?? ''
    const name = names.find((each) => word.startsWith(`${each}=`))
    return name === undefined ? [] : word.slice(name.length + 1)
  })
}

/** Returns what the commands of a service create, and warns of those that it cannot read. */
export function setupsOf(container: Container, notes: Notes): Setup[] {
  const { name, commands, laterCommands, commandLine, shell } = container
  const changes = [...commands, ...laterCommands]
    .map((command) => {
      return { ...command, words: command.words.map((it) => it.trim()).filter((it) => it !== '') }
    })
    .filter(({ program, words }) => {
      const isOfKafka = /kafka-|rpk|^topic|--topic/.test(words.join(' '))
      return isOfKafka && !/^(echo|printf)$/.test(program) && CHANGES.test(` ${words.join(' ')} `)
    })
  const line = commandLine.join(' ')
  const isHidden =
    changes.length === 0 && /kafka-topics|rpk/.test(line) && /--create|topic create/.test(line)
  const lacksScript = commands.some(
    ({ program }) =>
      program.endsWith('.sh') && program !== 'kafka-topics.sh' && /topic/i.test(program),
  )
  if (shell.isCutShort || isHidden || lacksScript) {
    notes.warn(container.place, `cannot read all commands of ${name}; topics may be missing`)
  }
  return changes.flatMap((command) => {
    const { words, place } = command
    const created = topicsOf(command, notes) ?? usersOf(words)
    if (created === undefined) {
      notes.warn(place, `a command of ${name} is left out: ${summaryOf(words)}`)
      return []
    }
    const servers = valuesAfter(words, ...SERVERS).map((it) => it.replace('brokers=', ''))
    return { hosts: hostsIn(servers.join(',')), ...created }
  })
}

/** Names a command without its values, which may be passwords. */
function summaryOf(words: readonly string[]): string {
  const verbs = words
    .slice(1)
    .filter((word) =>
      /^(--(create|alter|add)|topic|acl|user|cluster|config|create|set|produce|alter-config)$/.test(
        word,
      ),
    )
  return [posix.basename(words[0] ?? '').replaceAll(UNKNOWN, '…'), ...verbs].join(' ')
}

/** Returns the words after two that follow each other, unless they are options or their values. */
function operandsAfter(words: readonly string[], noun: string, verb: string): string[] | undefined {
  const at = words.findIndex((word, index) => word === noun && words[index + 1] === verb)
  const rest = words.slice(at + 2)
  const takesValue = (word = '') =>
    word.startsWith('-') && /^(-.|--[^=]+)$/.test(word) && !SWITCH.test(word)
  if (at === -1) return undefined
  return rest.filter((word, index) => !word.startsWith('-') && !takesValue(rest[index - 1]))
}

function topicsOf({ words, place }: Command, notes: Notes): Pick<Setup, 'topics'> | undefined {
  const names = words.includes('--create')
    ? valuesAfter(words, '--topic')
    : (operandsAfter(words, 'topic', 'create') ?? [])
  const [partitionCount = -1, replicationFactor = -1] = [
    valuesAfter(words, '--partitions', '-p'),
    valuesAfter(words, '--replication-factor', '--replicas', '-r'),
  ].map((values) => Number(values.at(-1) ?? -1))
  const isOfRpk = !words.includes('--create')
  const pairs = valuesAfter(words, ...(isOfRpk ? ['-c', '--topic-config'] : ['--config']))
  const isPlain =
    names.length > 0 &&
    names.every((name) => TOPIC_NAME.test(name)) &&
    [partitionCount, replicationFactor].every(
      (it) => Number.isInteger(it) && (it > 0 || it === -1),
    ) &&
    !pairs.some((pair) => pair.includes(UNKNOWN)) &&
    !words
      .slice(1)
      .some((word, index) => word === UNKNOWN && !OF_CONNECTION.includes(words[index]!)) &&
    valuesAfter(words, '--replica-assignment').length === 0
  if (!isPlain) return undefined
  const configs = pairs.flatMap((pair) => {
    const [name = ''] = pair.split(/[=:]/, 1)
    const value = pair.slice(name.length + 1)
    const row = name === 'remote.storage.enable' ? undefined : topicKeyRows.get(name)
    const parsed = row && parseValue(row, value)
    if (parsed === undefined) notes.leaveOut('settings', name)
    else if ('reason' in parsed) throw refusal(place, `topic ${names[0]}: ${pair} ${parsed.reason}`)
    return parsed === undefined ? [] : { name, value }
  })
  return { topics: names.map((name) => ({ name, partitionCount, replicationFactor, configs })) }
}

/** Reads `kafka-storage --add-scram`, `kafka-configs --add-config` and `rpk … user create`. */
function usersOf(words: readonly string[]): Pick<Setup, 'users'> | undefined {
  const [ofRpk] = operandsAfter(words, 'user', 'create') ?? valuesAfter(words, '--new-username')
  const lists = valuesAfter(words, '--add-scram', '-S', '--add-config').join(',').split(']')
  const users = lists.flatMap((text) => {
    const [, bits] = /SCRAM-SHA-(256|512)=\[/.exec(text) ?? []
    const fields = text.slice(text.indexOf('[') + 1).split(',')
    const field = (key: string) =>
      valuesAfter(
        fields.map((it) => it.trim()),
        key,
      )[0]?.replace(/^"(.*)"$/, '$1')
    const [entity] = valuesAfter(words, '--entity-name', '--user')
    return bits === undefined
      ? []
      : { name: field('name') ?? entity, password: field('password'), bits }
  })
  if (ofRpk !== undefined) {
    const [password] = [['--new-password'], ['-p', '--password']].flatMap((it) =>
      valuesAfter(words, ...it),
    )
    users.push({
      name: ofRpk,
      password,
      bits: valuesAfter(words, '--mechanism')[0]?.slice(-3) ?? '',
    })
  }
  const known = users.flatMap(({ name, password, bits }): ScramUser[] => {
    if (!name || !password || `${name}${password}`.includes(UNKNOWN)) return []
    return [{ name, password, mechanism: bits === '512' ? 'SCRAM-SHA-512' : 'SCRAM-SHA-256' }]
  })
  return known.length > 0 && known.length === users.length ? { users: known } : undefined
}
