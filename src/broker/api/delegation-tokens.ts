import { ErrorCode, KafkaError } from '#protocol'
import { parsePrincipal, printPrincipal } from '../../security/principal.ts'
import type { Call } from './request-context.ts'

/**
 * Returns why the caller may not use the token APIs, or NONE: they require a configured secret, and an authenticated
 * client that did not itself log in with a token.
 */
export function refuseTokenRequest({ rooms, caller }: Call): ErrorCode {
  const { name, byToken } = caller.principal
  if (byToken || name === 'ANONYMOUS') return ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
  const isEnabled = rooms.config.get('delegation.token.secret.key') !== null
  return isEnabled ? ErrorCode.NONE : ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED
}

export function principalFields(text: string): { principalType: string; principalName: string } {
  const { type = '', name = '' } = parsePrincipal(text) ?? {}
  return { principalType: type, principalName: name }
}

/** Changes a token, and returns its new expiry time or the error. */
export async function changedToken(
  call: Call,
  change: (principal: string) => Promise<number>,
): Promise<{ errorCode: number; expiryTimestampMs: number; throttleTimeMs: number }> {
  const answer = { expiryTimestampMs: 0, throttleTimeMs: 0 }
  const refusal = refuseTokenRequest(call)
  if (refusal !== ErrorCode.NONE) return { ...answer, errorCode: refusal }
  try {
    const expiryTimestampMs = await change(printPrincipal(call.caller.principal))
    return { ...answer, errorCode: ErrorCode.NONE, expiryTimestampMs }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { ...answer, errorCode: error.code }
  }
}
