import type { Settlement } from '../../../client/leases.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { checkMayRead } from '../access.ts'
import { errorBody } from '../errors.ts'
import { checkName, refuse, wholeNumber } from '../parameters.ts'
import type { Hub } from './hub.ts'
import type { Message } from './messages.ts'
import { LEASE_MS } from './options.ts'

export const ACTIONS = ['ack', 'release', 'reject', 'extend'] as const
export type Action = (typeof ACTIONS)[number]

export const MAX_LEASES = 1_000
export const DELAY_MS = { min: 0, max: 7 * 86_400_000 }
const MAX_LEASE_LENGTH = 100

/** The fields of a request, for each action. */
export const FIELDS_OF: Readonly<Record<Action, readonly string[]>> = {
  ack: ['leases'],
  release: ['leases', 'delayMs'],
  reject: ['leases'],
  extend: ['leases', 'leaseMs'],
}

/** `applied` is false if the lease had already ended. After an error, the outcome is unknown. */
type Result = { readonly lease: string } & ({ applied: boolean } | ReturnType<typeof errorBody>)

/** Settles the leases of a message, and resolves to a result for each when that is stored. */
export async function settle(
  hub: Hub,
  user: EndUser,
  { topic, groupId }: { readonly topic: string; readonly groupId: string },
  action: Action,
  message: Message,
): Promise<{ readonly results: readonly Result[] }> {
  checkName('topic', topic)
  checkName('group', groupId)
  checkMayRead(user, topic, groupId)
  const leases = leasesIn(message)
  const settlement = settlementOf(action, message, hub.gateway.context.env.clock.now())
  const results = leases.map((lease) =>
    hub.settle(groupId, topic, lease, settlement).then(
      (applied) => ({ lease, applied }),
      (error: unknown) => ({ lease, ...errorBody(hub.refusalOf(error)) }),
    ),
  )
  return { results: await Promise.all(results) }
}

function leasesIn({ leases }: Message): readonly string[] {
  const isLease = (each: unknown) => typeof each === 'string' && each.length <= MAX_LEASE_LENGTH
  if (Array.isArray(leases) && leases.length <= MAX_LEASES && leases.every(isLease)) return leases
  return refuse(
    'leases',
    `is a list of at most ${MAX_LEASES} values of the field "lease" of records`,
  )
}

function settlementOf(action: Action, { delayMs, leaseMs }: Message, nowMs: number): Settlement {
  switch (action) {
    case 'ack':
      return { type: 'accept' }
    case 'reject':
      return { type: 'reject' }
    case 'release':
      if (delayMs === undefined) return { type: 'release' }
      return { type: 'release', notBeforeMs: nowMs + wholeNumber('delayMs', delayMs, DELAY_MS) }
    case 'extend': {
      const durationMs = wholeNumber('leaseMs', leaseMs ?? LEASE_MS.default, LEASE_MS)
      return { type: 'extend', durationMs }
    }
  }
}
