import type { TelemetryClient } from '../telemetry/subscriptions.ts'
import type { RequestContext } from './request-context.ts'

/** Returns the caller's attributes, against which client metrics subscriptions match. */
export function telemetryClient(
  { clientId, caller }: RequestContext,
  clientInstanceId: string,
): TelemetryClient {
  return {
    client_instance_id: clientInstanceId,
    client_id: clientId ?? '',
    client_software_name: caller.software?.name ?? '',
    client_software_version: caller.software?.version ?? '',
    client_source_address: caller.remoteAddress,
  }
}
