import { brokerKeyFacts, groupKeyFacts, type KeyFacts, topicKeyFacts } from '../config/key-facts.ts'
import { paragraph } from './columns.ts'
import type { Style } from './style.ts'

export function configKeys(style: Style, pattern: string | undefined): string {
  const sections = [
    keySection(style, 'Broker keys', brokerKeyFacts(), pattern),
    keySection(style, 'Topic keys', topicKeyFacts(), pattern),
    keySection(style, 'Group keys', groupKeyFacts(), pattern),
  ].filter((section) => section !== '')
  return sections.length === 0 ? `no key contains "${pattern}"\n` : sections.join('\n')
}

function keySection(
  style: Style,
  title: string,
  keys: readonly KeyFacts[],
  pattern: string | undefined,
): string {
  const chosen = keys.filter(({ name }) => pattern === undefined || name.includes(pattern))
  if (chosen.length === 0) return ''
  return `${[style.bold(title), ...chosen.map((facts) => keyEntry(style, facts))].join('\n')}\n`
}

function keyEntry(style: Style, facts: KeyFacts): string {
  const { name, type, valid, dynamic, effect, scope, doc } = facts
  const remarks = [
    type,
    ...(valid === '' ? [] : [valid]),
    `default ${facts.default}`,
    ...(dynamic === '' ? [] : ['dynamic']),
    ...(scope === undefined ? [] : [scope === 'cluster' ? 'cluster-wide' : 'per node']),
    ...(effect === '' ? [] : [effect]),
  ]
  const head = `  ${style.accent(name)} ${style.dim(`(${remarks.join('; ')})`)}`
  return `${head}\n${paragraph(style, doc, '      ')}`
}
