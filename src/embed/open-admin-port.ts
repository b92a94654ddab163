/**
 * The key of the method with which the global setups, in another bundle, give a broker of the
 * library an admin port. It resolves to the URL, and the port closes with the broker.
 */
export const OPEN_ADMIN_PORT = Symbol.for('ottla.openAdminPort')
