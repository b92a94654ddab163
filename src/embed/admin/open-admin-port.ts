/**
 * The key of the method with which the global setups, in another bundle, give a broker of the
 * library an admin port. It resolves to an `OpenAdminPort`.
 */
export const OPEN_ADMIN_PORT = Symbol.for('ottla.openAdminPort')

export interface OpenAdminPort {
  readonly url: string
  close(): Promise<void>
}
