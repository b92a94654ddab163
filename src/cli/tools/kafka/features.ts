import { describeFeatures, FeatureChange, updateFeatures } from '../../../client/cluster-info.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { connect, controllerOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

const METADATA = 'metadata.version'
/** The releases of the metadata.version levels, starting with level 1. */
const METADATA_VERSIONS = [
  ...['3.0-IV1', '3.1-IV0', '3.2-IV0', '3.3-IV0', '3.3-IV1', '3.3-IV2', '3.3-IV3', '3.4-IV0'],
  ...['3.5-IV0', '3.5-IV1', '3.5-IV2', '3.6-IV0', '3.6-IV1', '3.6-IV2', '3.7-IV0', '3.7-IV1'],
  ...['3.7-IV2', '3.7-IV3', '3.7-IV4', '3.8-IV0', '3.9-IV0', '4.0-IV0', '4.0-IV1', '4.0-IV2'],
  ...['4.0-IV3', '4.1-IV0', '4.1-IV1', '4.2-IV0', '4.2-IV1', '4.3-IV0', '4.4-IV0', '4.4-IV1'],
  '4.4-IV2',
]
/** The features that a release enables, each with the metadata.version from which it does. */
const RELEASE_FEATURES = [
  { name: 'eligible.leader.replicas.version', level: 1, from: 26 },
  { name: 'group.version', level: 1, from: 22 },
  { name: 'kraft.version', level: 1, from: 21 },
  { name: 'share.version', level: 1, from: 28 },
  { name: 'share.version', level: 2, from: 31 },
  { name: 'streams.version', level: 1, from: 29 },
  { name: 'transaction.version', level: 2, from: 24 },
] as const

type Change = 'upgrade' | 'downgrade' | 'disable'

export const command: KafkaTool = {
  usage: 'describe | upgrade | downgrade | disable [OPTIONS]',
  options: {
    ...controllerOptions,
    feature: {
      short: 'f',
      argument: 'NAME=LEVEL',
      doc: 'the feature, and its level for upgrade and downgrade; repeatable',
    },
    'release-version': {
      argument: 'VERSION',
      doc: 'set all features to their levels in this release of Kafka, such as 4.2',
    },
    metadata: { argument: 'LEVEL', doc: 'short for --feature metadata.version=LEVEL' },
    unsafe: { doc: 'allow downgrades that may lose metadata' },
    'dry-run': { doc: 'only check whether the change is possible' },
  },
  takesLastValue: true,
  className: 'org.apache.kafka.tools.FeatureCommand',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const [verb = '', extra] = options.words
    if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
    const change = (['upgrade', 'downgrade', 'disable'] as const).find((each) => each === verb)
    if (verb !== 'describe' && change === undefined) {
      throw new UsageError('expected describe, upgrade, downgrade or disable')
    }
    const levels = change === undefined ? new Map<string, number>() : levelsOf(options, change)
    const client = await connect(options, context)
    if (change === undefined) {
      const { features, epoch } = await describeFeatures(client)
      for (const { name, minSupported, maxSupported, level } of features) {
        const cells = [
          `Feature: ${name}`.padEnd(50),
          `SupportedMinVersion: ${levelName(name, minSupported)}`.padEnd(37),
          `SupportedMaxVersion: ${levelName(name, maxSupported)}`.padEnd(37),
          `FinalizedVersionLevel: ${levelName(name, level)}`.padEnd(39),
          `Epoch: ${epoch}`,
        ]
        context.print(cells.join(' '))
      }
      return
    }
    const isDry = options.has('dry-run')
    await updateFeatures(client, levels, codeOf(change, options.has('unsafe')), isDry)
    for (const [name, level] of [...levels].sort()) {
      context.print(ToolPhrase.featureChanged(name, change, isDry, level))
    }
  },
}

function codeOf(change: Change, isUnsafe: boolean) {
  if (change === 'upgrade') return FeatureChange.upgrade
  return isUnsafe ? FeatureChange.unsafeDowngrade : FeatureChange.safeDowngrade
}

function levelsOf(options: ParsedOptions, change: Change): Map<string, number> {
  const metadata = options.one('metadata')
  const release = options.one('release-version')
  if (release !== undefined && change !== 'disable') {
    if (metadata === undefined && !options.has('feature')) return levelsOfRelease(release, change)
    throw new UsageError(
      '--release-version sets all features. Remove it, or remove --feature and --metadata.',
    )
  }
  const words = [
    ...options.all('feature'),
    ...(metadata === undefined ? [] : [`${METADATA}=${metadata}`]),
  ]
  if (words.length === 0) throw new UsageError(`Name the feature to ${change} with --feature.`)
  return new Map(
    words.map((word) => {
      const [name = '', text = ''] = word.split('=')
      if (change === 'disable') return [name, 0]
      const level = (name === METADATA ? releaseLevel(text) : undefined) ?? Number(text)
      if (text !== '' && Number.isInteger(level)) return [name, level]
      throw new UsageError(`--feature must be like group.version=1, not "${word}".`)
    }),
  )
}

function levelsOfRelease(release: string, change: Change): Map<string, number> {
  const metadata = releaseLevel(release)
  if (metadata === undefined) {
    throw new UsageError(
      `--release-version must be a release of Kafka from ${METADATA_VERSIONS[0]} to ${METADATA_VERSIONS.at(-1)}, not "${release}".`,
    )
  }
  const levels = new Map([[METADATA, metadata]])
  for (const { name, level, from } of RELEASE_FEATURES) {
    if (metadata >= from) levels.set(name, level)
    else if (change === 'downgrade' && !levels.has(name)) levels.set(name, 0)
  }
  return levels
}

/** Returns the level of metadata.version for `4.2-IV1`, or for the last one of `4.2`. */
function releaseLevel(release: string): number | undefined {
  const index = METADATA_VERSIONS.findLastIndex((each) => each.startsWith(release))
  return release.includes('.') && index >= 0 ? index + 1 : undefined
}

function levelName(feature: string, level: number): string {
  const release = feature === METADATA ? METADATA_VERSIONS[level - 1] : undefined
  return release ?? String(level)
}
