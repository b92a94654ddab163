import { escapeControls } from '../../base/escape-controls.ts'
import { countWithNoun } from '../../base/plural.ts'
import { shellWord } from '../../base/shell-word.ts'
import { timeOfDay } from '../../env/node/date-at.ts'
import type { CheckReport, Finding, NeededAcl } from '../contract/findings.ts'
import { patternOf } from './names.ts'
import { shown } from './rule.ts'

/** Returns the report as text. Allowed findings are only counted. */
export function checkLines({ findings, notes, untested }: CheckReport): string[] {
  const open = findings.filter(({ isAllowed }) => !isAllowed)
  const faults = open.filter(({ severity }) => severity === 'fault')
  const advice = open.filter(({ severity }) => severity === 'advice')
  const allowedCount = findings.length - open.length
  const allowed =
    allowedCount === 0 ? '' : `, besides ${countWithNoun(allowedCount, 'allowed finding')}`
  return [
    `The check found ${faults.length === 0 ? 'no fault' : countWithNoun(faults.length, 'fault')}${allowed}.`,
    ...faults.flatMap((finding) => [
      `fault ${finding.kind}: ${subjectOf(finding)}, ${occasionsOf(finding)}`,
      `  ${finding.what}`,
      `  In production: ${finding.consequence}`,
      `  Remedy: ${finding.remedy}`,
      `  If it is meant: --check-allow ${allowanceOf(finding)} (check.allow in the library)`,
    ]),
    ...[...Map.groupBy(advice, ({ kind }) => kind).values()].flatMap(([first, ...more]) => [
      `advice ${first!.kind}: ${subjectOf(first!)}${more.length > 0 ? `, and ${more.length} more` : ''}`,
      `  ${first!.what} ${first!.consequence} ${first!.remedy}`,
    ]),
    ...notes.map((note) => `note: ${note}`),
    ...untested.map((each) => `not tested: ${each}`),
  ].map(escapeControls)
}

function subjectOf({ clientId, topic, group }: Finding): string {
  const names = Object.entries({ client: clientId ?? undefined, topic, group })
  const parts = names.flatMap(([noun, name]) =>
    name === undefined ? [] : `${noun} ${shown(name)}`,
  )
  return parts.join(', ') || 'the run'
}

function occasionsOf({ count, time }: Finding): string {
  const local = timeOfDay(time)
  return count > 1 ? `${count} times, first at ${local}` : `at ${local}`
}

function allowanceOf({ kind, topic, group }: Finding): string {
  const name = patternOf(group ?? topic ?? '')
  // A comma would end the name in a list of allowances.
  return name && name !== '*' && !name.includes(',') ? shellWord(`${kind}:${name}`) : kind
}

const RESOURCE_OPTIONS: Readonly<Record<string, string>> = { USER: 'user-principal' }

/** Returns a shell script that adds the ACLs, with one command for each principal and resource. */
export function aclLines(acls: readonly NeededAcl[]): string[] {
  const commands = (isOnlyListed: boolean) => {
    const chosen = acls.filter((acl) => acl.isOnlyListed === isOnlyListed)
    const byResource = Map.groupBy(chosen, (acl) => JSON.stringify({ ...acl, operation: '' }))
    return [...byResource.values()].map(commandOf)
  }
  const listed = commands(true)
  return [
    acls.length === 0
      ? '# The clients needed no ACLs.'
      : '# The least ACLs that the clients needed. A name that changes with each run needs a prefix.',
    ...commands(false),
    ...(listed.length === 0 ? [] : ['# These only keep a resource in a list that a client got.']),
    ...listed,
  ]
}

function commandOf(acls: readonly NeededAcl[]): string {
  const { principal, resourceType, resourceName, patternType } = acls[0]!
  const option = RESOURCE_OPTIONS[resourceType] ?? resourceType.toLowerCase().replace('_', '-')
  const joint = resourceName.startsWith('-') ? '=' : ' '
  const command = [
    'kafka-acls --bootstrap-server "$KAFKA_BROKERS" --add',
    `--allow-principal ${shellWord(principal)}`,
    ...acls.map(({ operation }) => `--operation ${operation.split('_').map(capitalized).join('')}`),
    resourceType === 'CLUSTER' ? '--cluster' : `--${option}${joint}${shellWord(resourceName)}`,
    ...(patternType === 'PREFIXED' ? ['--resource-pattern-type prefixed'] : []),
  ].join(' ')
  // The tool trims names and takes * for all, and a terminal would obey control characters.
  const isExact = [principal, resourceName].every(
    (name) => name !== '' && name === name.trim() && name !== '*' && name !== 'User:*',
  )
  const printable = escapeControls(command)
  return isExact && printable === command
    ? command
    : `# The tool cannot take this name: ${printable}`
}

function capitalized(word: string): string {
  return word.slice(0, 1) + word.slice(1).toLowerCase()
}
