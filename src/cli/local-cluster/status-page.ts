import { escapeControls } from '../../base/escape-controls.ts'
import { countWithNoun } from '../../base/plural.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { listenersOf } from '../../config/listeners.ts'
import { hasRole } from '../../config/node-roles.ts'
import {
  checkAccessRule,
  listenerForUsers,
  listenerOf,
  openBesideSecured,
  warningOf,
  whoMayUse,
} from '../../launch/access-rule.ts'
import { enabledServices, SERVICES } from '../../launch/table.ts'
import { connectionString, hostOf } from '../../launch/variables.ts'
import type { Style } from '../style.ts'
import type { ClusterHealth, NodeHealth } from './cluster-health.ts'

export type Paint = Pick<Style, 'bold' | 'dim' | 'accent'>

/** Formats the state of the cluster: a line per node, a summary, warnings and the latest events. */
export function statusPage(
  paint: Paint,
  health: ClusterHealth,
  events: readonly string[],
  access: readonly string[] = [],
  warnings: readonly string[] = [],
): string {
  const { nodes, controllerId } = health
  const hasRacks = nodes.some(({ rack }) => rack !== null)
  const heads = ['node', 'address', ...(hasRacks ? ['rack'] : []), 'state', 'leads', '']
  const rows = nodes.map((node) => [
    String(node.id),
    escapeControls(node.address),
    ...(hasRacks ? [escapeControls(node.rack ?? '')] : []),
    node.state,
    node.inService ? String(node.leads) : '',
    controllerId === node.id ? 'controller' : '',
  ])
  const widths = heads.map((head, column) =>
    Math.max(head.length, ...rows.map((row) => row[column]?.length ?? 0)),
  )
  const line = (cells: readonly string[]) =>
    `  ${cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  ')}`.trimEnd()
  return [
    '',
    paint.dim(line(heads)),
    ...rows.map((row, index) => coloured(paint, nodes[index], line(row))),
    '',
    ...[...summary(health), ...serviceLines(health), ...access].map(
      (text) => `  ${escapeControls(text)}`,
    ),
    ...(warnings.length === 0 ? [] : ['']),
    ...warnings.flatMap((text) => text.split('\n')).map((text) => `  ${escapeControls(text)}`),
    ...(events.length === 0
      ? []
      : ['', ...events.map((event) => `  ${paint.dim(escapeControls(event))}`)]),
    '',
  ].join('\n')
}

/** Returns a line for each service, with its addresses on all nodes. */
export function serviceLines({ nodes }: ClusterHealth): string[] {
  return SERVICES.flatMap(({ name }) => {
    const urls = nodes.flatMap(({ services }) => services?.[name] ?? [])
    if (urls[0] === undefined) return []
    if (name !== 'eventhubs') return [`${name}: ${urls.join(',')}`]
    return [`${name}: ${urls.map(hostOf).join(',')}`, `  ${connectionString(urls[0])}`]
  })
}

/** Returns lines on who may use these nodes' ports, since nobody sees their own log files. */
export function accessLines(configs: readonly BrokerConfig[]): string[] {
  const lines = configs
    .filter((config) => hasRole(config, 'broker'))
    .flatMap((config) => {
      const ports = new Map([[whoMayUse(config, listenerForUsers(config)), ['clients']]])
      for (const { name } of enabledServices(config)) {
        ports.getOrInsertComputed(whoMayUse(config, listenerOf(config, name)), () => []).push(name)
      }
      for (const listener of listenersOf(config).filter(({ internal }) => internal)) {
        const name = listener.isController ? 'controllers' : 'brokers'
        ports.getOrInsertComputed(whoMayUse(config, listener), () => []).push(name)
      }
      if (config.get('ottla.metrics.port') !== null) {
        ports
          .getOrInsertComputed(whoMayUse(config, listenerOf(config, 'metrics')), () => [])
          .push('metrics')
      }
      const open = [...checkAccessRule(config), ...openBesideSecured(config)]
      return [
        ...[...ports].map(([who, names]) => `for ${who}: ${names.join(', ')}`),
        ...open.map((each) => `${warningOf(each)}; ${each.advice}`),
      ]
    })
  return [...new Set(lines)]
}

function coloured(paint: Paint, node: NodeHealth | undefined, text: string): string {
  return node?.inService === true ? text : paint.accent(text)
}

/** Returns the figures, the verdict, and a line for each of its reasons. */
function summary({ health, reasons, brokers, topics, partitions }: ClusterHealth): string[] {
  const figures = [
    `${brokers.inService} of ${countWithNoun(brokers.total, 'broker')} in service`,
    ...(topics === null ? [] : [countWithNoun(topics, 'topic')]),
    ...(partitions === null ? [] : [countWithNoun(partitions.total, 'partition')]),
  ]
  const verdict = [
    health,
    ...(health === 'unavailable' ? [] : ['all partitions have a leader']),
    ...(health === 'healthy' ? ['all replicas are in sync'] : []),
  ]
  return [figures.join(' · '), verdict.join(' · '), ...reasons.map((reason) => `- ${reason}`)]
}
