/** Where registries keep their schemas, unless they are configured otherwise. */
export const SCHEMAS_TOPIC = '_schemas'
