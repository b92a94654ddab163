import { ErrorCode } from '#protocol'
import type { BrokerError } from '../../../client/broker-error.ts'
import { type GroupListing, listGroups } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { type Column, grid } from './columns.ts'
import { javaText } from './exceptions.ts'
import { ToolPhrase } from './phrases.ts'

/** Parses `--state empty,stable`. Throws `UsageError` if a state is not one of `valid`. */
export function statesOf(options: ParsedOptions, valid: readonly string[]): string[] {
  return wordsOf(options.one('state')).map((text) => {
    const state = valid.find((each) => each.toLowerCase() === text.toLowerCase())
    if (state !== undefined) return state
    throw new UsageError(`--state must be one of ${valid.join(', ')}, not "${text}".`)
  })
}

export function wordsOf(text = ''): string[] {
  const words = text.split(',').map((word) => word.trim())
  return words.filter((word) => word !== '')
}

/**
 * Prints the groups of one type, with --state as a table. `states` are those that such a group can
 * have.
 */
export async function printGroups(
  client: KafkaClient,
  type: 'share' | 'streams',
  states: readonly string[],
  options: ParsedOptions,
  { print, shown }: ToolContext,
): Promise<void> {
  const groups = await listGroups(client, { states: statesOf(options, states), types: [type] })
  if (!options.has('state')) {
    for (const { groupId } of groups) print(shown(groupId))
    return
  }
  const columns: Column<GroupListing>[] = [
    { title: 'GROUP', fits: 15, cell: ({ groupId }) => groupId },
    { title: 'STATE', cell: ({ state }) => state },
  ]
  for (const line of grid(columns, groups)) print(shown(line))
}

export function printDeletion(
  kind: 'consumer' | 'share',
  results: ReadonlyMap<string, BrokerError | undefined>,
  print: (line: string) => void,
): void {
  const deleted = [...results]
    .flatMap(([id, brokerError]) => (brokerError ? [] : `'${id}'`))
    .join(', ')
  const failures = [...results].flatMap(([groupId, brokerError]) =>
    brokerError === undefined ? [] : [ToolPhrase.groupNotDeleted(groupId, javaText(brokerError))],
  )
  if (failures.length === 0) {
    print(ToolPhrase.allGroupsDeleted(kind, deleted))
    return
  }
  print(`\n${ToolPhrase.deletionFailed(kind)}`)
  for (const failure of failures) print(failure)
  if (deleted !== '') print(`\n${ToolPhrase.someGroupsDeleted(kind, deleted)}`)
}

/** Reports whether an error concerns the whole group, so --delete-offsets prints its message. */
export function isOfGroup(errorCode: number): boolean {
  return OF_GROUPS.has(errorCode)
}

const OF_GROUPS: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_GROUP_ID,
  ErrorCode.GROUP_ID_NOT_FOUND,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.NON_EMPTY_GROUP,
])
