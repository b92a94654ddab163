import { lookup } from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'
import { ObjectStoreError, type ObjectStoreSettings } from '../../object-store.ts'

type Refuse = NonNullable<ObjectStoreSettings['refuseAddress']>

/**
 * Returns a `lookup` that drops refused addresses. A name cannot change its address after this
 * check, because Node dials the result.
 */
export function checkedLookup(refuse: Refuse): LookupFunction {
  return (host, options, callback) => {
    lookup(host, { ...options, all: true }, (error, addresses) => {
      if (error !== null) return callback(error, '')
      const reasons = addresses.map(({ address }) => refuse(host, address))
      const allowed = addresses.filter((_, index) => reasons[index] === undefined)
      const [first] = allowed
      if (first === undefined) callback(refused(host, reasons[0]), '')
      else if (options.all === true) callback(null, allowed)
      else callback(null, first.address, first.family)
    })
  }
}

/** Throws if the host is a refused IP address. Node calls `lookup` only for names. */
export function checkIfAddress(refuse: Refuse, hostname: string): void {
  const host = hostname.replace(/^\[|\]$/g, '')
  const reason = isIP(host) === 0 ? undefined : refuse(host, host)
  if (reason !== undefined) throw refused(host, reason)
}

function refused(host: string, reason = 'has no address'): ObjectStoreError {
  return new ObjectStoreError('settings', `${host} ${reason}`)
}
