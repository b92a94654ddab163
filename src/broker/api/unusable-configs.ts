import { alterConfigs } from '../../config/alter.ts'
import { keyOfListenerKey } from '../../config/broker-config.ts'
import { brokerKeyRows } from '../../config/keys.ts'
import { Operation } from '../../security/acls/acl.ts'
import type { ConfigRefusal } from '../controller/forwarded-request.ts'
import { MAX_CONFIG_VALUE_BYTES } from '../controller/limits.ts'
import { ConfigResourceType } from '../metadata/metadata-image.ts'
import type { AlterRequest, AlterRules } from './alter-request.ts'
import { accessOf } from './authorization/authorization.ts'
import type { RequestContext } from './request-context.ts'

/**
 * Returns why this broker could not use its settings of TLS, SASL or `cordoned.log.dirs` after the
 * request. Only this broker knows its files and static settings, so it checks them before the
 * controller gets the request. Resolves to undefined if nothing is wrong.
 */
export async function unusableConfigs<Config extends { readonly name: string }>(
  context: RequestContext,
  { resources }: Pick<AlterRequest<Config>, 'resources'>,
  { replaceAll, alterationOf }: AlterRules<Config>,
): Promise<ConfigRefusal | undefined> {
  const { config, metadata, configProblem } = context.broker
  const brokerId = String(context.broker.brokerId)
  const own = resources.find(
    ({ resourceType, resourceName }) =>
      resourceType === ConfigResourceType.BROKER && resourceName === brokerId,
  )
  if (own === undefined || configProblem === undefined) return undefined
  const before = metadata.current.brokerConfigs.get(brokerId) ?? new Map<string, string>()
  const names = own.configs.map(({ name }) => name)
  if (replaceAll) names.push(...before.keys())
  const changed = names.map((name) => keyOfListenerKey(name) ?? name).filter(isCheckedHere)
  if (changed.length === 0) return undefined
  if (accessOf(context)?.mayOnCluster(Operation.ALTER_CONFIGS) === false) return undefined
  const base = replaceAll ? new Map<string, string>() : before
  const altered = alterConfigs(base, own.configs.map(alterationOf), brokerKeyRows)
  // The controller reports what is wrong with the request itself. Reading thousands of certificates
  // would take seconds.
  if ('reason' in altered || [...altered.configs.values()].some(isTooLong)) return undefined
  const reason = await configProblem(config.withBrokerValues(altered.configs), changed)
  return reason === undefined ? undefined : { brokerId, reason }
}

function isCheckedHere(key: string): boolean {
  return key === 'cordoned.log.dirs' || /^(ssl|sasl)\./.test(key)
}

function isTooLong(value: string): boolean {
  return Buffer.byteLength(value) > MAX_CONFIG_VALUE_BYTES
}
