import type { KeyRows } from './row.ts'

/** Keys of the REST Proxy in the HTTP gateway. */
export const restProxyKeys = {} as const satisfies KeyRows
