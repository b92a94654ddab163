import { type ApiTable, enabledApis } from './api/api-row.ts'
import { auditedApis } from './api/audit.ts'
import { notingRefusals } from './api/noting-refusals.ts'
import { apis } from './api/table.ts'
import type { BrokerOptions } from './options.ts'

/** Returns the APIs for clients that the configuration enables. */
export function servedApis(options: BrokerOptions): ApiTable {
  const { release } = options.config
  const enabled = enabledApis(options.apis ?? apis, options.config)
  return addAuditing(options, release ? notingRefusals(enabled, release.name) : enabled)
}

export function addAuditing(
  { env, config, connectionClock }: BrokerOptions,
  table: ApiTable,
): ApiTable {
  if (!config.get('ottla.audit.log.enable')) return table
  return auditedApis(table, env.logger, connectionClock ?? env.clock)
}
