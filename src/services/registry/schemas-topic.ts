/** Where registries keep their schemas. Its ACLs also decide who may read and change them. */
export const SCHEMAS_TOPIC = '_schemas'
