import { changedToken } from '../delegation-tokens.ts'
import type { Handler } from '../request-context.ts'

// RenewDelegationToken v1–2
// Extends the lifetime of a token, up to its maximum. Allowed for its owner, requester and
// renewers.
// v2: flexible.
export const renewDelegationToken: Handler<'RenewDelegationToken'> = (
  context,
  { hmac, renewPeriodMs: periodMs },
) =>
  changedToken(context, (principal) =>
    context.broker.controller.renewDelegationToken({ principal, hmac, periodMs }),
  )
