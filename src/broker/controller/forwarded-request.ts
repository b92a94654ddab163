import { asBuffer, type controlWire, ErrorCode, KafkaError } from '#protocol'
import type { Principal } from '../../security/principal.ts'

type ForwardRequest = controlWire.control.ForwardRequest.$Properties

/** A client's request that its broker forwards to the active controller (KIP-590). */
export interface ForwardedRequest {
  readonly apiKey: number
  readonly apiVersion: number
  readonly clientId: string | null
  /** The principal that the broker has authenticated. */
  readonly principal: Principal
  readonly clientHost: string
  readonly listenerName: string
  /** The encoded request, without its header. */
  readonly body: Buffer
  readonly configRefusal?: ConfigRefusal | undefined
  /** Set if the client says that it is a service, which `ottla.like` does not restrict. */
  readonly byService?: true
}

/** Why a broker cannot use the configs that a request gives it. Only that broker can tell. */
export interface ConfigRefusal {
  readonly brokerId: string
  readonly reason: string
}

export interface ForwardedResponse {
  /** The encoded response, without its header. */
  readonly body: Buffer
  /** How long the client must pause because of a quota. */
  readonly throttleMs: number
}

export function forwardToWire(forwarded: ForwardedRequest): ForwardRequest {
  const { principal, configRefusal = null, ...request } = forwarded
  const { type, name, byToken = false } = principal
  return { ...request, principalType: type, principalName: name, byToken, configRefusal }
}

/** Decodes a forwarded request. Throws INVALID_REQUEST if it has no principal. */
export function forwardFromWire(wire: ForwardRequest): ForwardedRequest {
  const { principalType, principalName, configRefusal } = wire
  if (!principalType || !principalName) {
    throw new KafkaError(ErrorCode.INVALID_REQUEST, 'a forwarded request has a principal')
  }
  return {
    apiKey: wire.apiKey ?? -1,
    apiVersion: wire.apiVersion ?? 0,
    clientId: wire.clientId ?? null,
    principal: {
      type: principalType,
      name: principalName,
      ...(wire.byToken ? { byToken: true } : {}),
    },
    clientHost: wire.clientHost ?? '',
    listenerName: wire.listenerName ?? '',
    body: asBuffer(wire.body ?? new Uint8Array()),
    configRefusal: configRefusal
      ? { brokerId: configRefusal.brokerId ?? '', reason: configRefusal.reason ?? '' }
      : undefined,
    ...(wire.byService ? { byService: true } : {}),
  }
}
