import { ErrorCode, KafkaError } from '#protocol'
import { departsFor } from '../departs-for.ts'
import type { Handler } from '../request-context.ts'

// SaslHandshake v0–1
// Chooses a SASL mechanism. On an authenticated connection it starts a reauthentication (KIP-368).
// After an error the connection closes.
// v0: the tokens follow in frames without headers. v1: the tokens follow in SaslAuthenticate
// (KIP-152).
export const saslHandshake: Handler<'SaslHandshake'> = (context, request) => {
  const { sasl } = context.caller
  const isNeedless = sasl?.isOpen && !sasl.isRenewable
  if (sasl === undefined || (isNeedless && !departsFor(context, 'reauthentication at any time'))) {
    return { errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] }
  }
  try {
    const mechanisms = sasl.handshake(request.mechanism, context.apiVersion === 0)
    return { errorCode: ErrorCode.NONE, mechanisms }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    context.caller.closeBehindResponse(error.message)
    return { errorCode: error.code, mechanisms: sasl.mechanismNames }
  }
}
