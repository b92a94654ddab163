import type { BrokerConfig } from '../../config/broker-config.ts'
import type { GroupConfig } from '../../config/group-config.ts'
import type { GroupRules } from '../../config/like/rules/groups.ts'
import type { Clock, Logger } from '../../env/env.ts'
import type { ShardHost } from '../coordinator/coordinator-shard.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { GroupCount } from './group-count.ts'
import type { GroupRecord } from './group-records.ts'

/** Dependencies shared by the protocols of all group types. */
export interface ProtocolOptions {
  readonly host: ShardHost<GroupRecord>
  readonly clock: Clock
  readonly config: BrokerConfig
  readonly rules: GroupRules
  readonly logger: Logger
  readonly metadata: MetadataView
  /** Counts the groups of all partitions of this broker. */
  readonly groupCount: GroupCount
}

/** Returns the configuration of a group, with its own overrides. */
export function configOf(
  { config, metadata }: ProtocolOptions,
  { groupId }: { readonly groupId: string },
): GroupConfig {
  return config.groupConfig(metadata.current.groupConfigs.get(groupId))
}
