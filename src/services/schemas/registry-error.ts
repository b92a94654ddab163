/**
 * An error that a client of the registry can act on, with the codes of Confluent's Schema Registry.
 * The HTTP status is the first three digits of the code.
 */
export class RegistryError extends Error {
  override readonly name = 'RegistryError'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }

  get status(): number {
    return Number(String(this.code).slice(0, 3))
  }
}

export const RegistryErrorCode = {
  BAD_REQUEST: 400,
  FORBIDDEN: 40301,
  SUBJECT_NOT_FOUND: 40401,
  VERSION_NOT_FOUND: 40402,
  SCHEMA_NOT_FOUND: 40403,
  SUBJECT_SOFT_DELETED: 40404,
  SUBJECT_NOT_SOFT_DELETED: 40405,
  VERSION_SOFT_DELETED: 40406,
  VERSION_NOT_SOFT_DELETED: 40407,
  SUBJECT_HAS_NO_CONFIG: 40408,
  SUBJECT_HAS_NO_MODE: 40409,
  INCOMPATIBLE_SCHEMA: 409,
  INVALID_REQUEST: 422,
  INVALID_SCHEMA: 42201,
  INVALID_VERSION: 42202,
  INVALID_COMPATIBILITY_LEVEL: 42203,
  INVALID_MODE: 42204,
  OPERATION_NOT_PERMITTED: 42205,
  REFERENCE_EXISTS: 42206,
  INVALID_SUBJECT: 42208,
  SCHEMA_TOO_LARGE: 42209,
  INVALID_RULES: 42210,
  CONTEXT_NOT_EMPTY: 42211,
  TOO_MANY_REQUESTS: 429,
  STORE_FAILED: 50001,
  UNAVAILABLE: 503,
} as const

export function subjectNotFound(subject: string): RegistryError {
  return new RegistryError(RegistryErrorCode.SUBJECT_NOT_FOUND, `Subject '${subject}' not found.`)
}

export function versionNotFound(version: number | string): RegistryError {
  return new RegistryError(RegistryErrorCode.VERSION_NOT_FOUND, `Version ${version} not found.`)
}

export function schemaNotFound(id?: number | string): RegistryError {
  const which = id === undefined ? 'Schema' : `Schema ${id}`
  return new RegistryError(RegistryErrorCode.SCHEMA_NOT_FOUND, `${which} not found`)
}

export function invalidSchema(schemaType: string, cause: string): RegistryError {
  const reason = `Invalid schema of type ${schemaType}, details: ${cause}`
  return new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
}

export function notPermitted(reason: string): RegistryError {
  return new RegistryError(RegistryErrorCode.OPERATION_NOT_PERMITTED, reason)
}

/** Returns the error for a part of Confluent's API that this registry does not implement. */
export function notSupported(what: string): RegistryError {
  const reason = `${what.slice(0, 200)} is not supported by this registry`
  return new RegistryError(RegistryErrorCode.INVALID_REQUEST, reason)
}

/**
 * Returns the result of `read`, or undefined if it throws a `RegistryError`. A later version of
 * Confluent's registry may store fields that this one does not know.
 */
export function understood<Value>(read: () => Value): Value | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof RegistryError) return undefined
    throw error
  }
}
