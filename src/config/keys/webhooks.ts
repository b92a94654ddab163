import type { KeyRows } from './row.ts'

/** Keys of the webhooks of the HTTP gateway. */
export const webhookKeys = {} as const satisfies KeyRows
