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
  ID_DOES_NOT_MATCH: 42207,
  INVALID_SUBJECT: 42208,
  INVALID_RULES: 42210,
  STORE_FAILED: 50001,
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
