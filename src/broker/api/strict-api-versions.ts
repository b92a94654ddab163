import { ErrorCode } from '#protocol'
import { SOFTWARE_OF_SERVICES } from '../../security/principal.ts'
import { departsFor } from './departs-for.ts'
import { CLOSE_CONNECTION, type Handler } from './request-context.ts'

/** Adds the refusals of ApiVersions that only Kafka has, for `ottla.like`. */
export function withKafkasRefusals(handle: Handler<'ApiVersions'>): Handler<'ApiVersions'> {
  return (context, request) => {
    const { sasl, apiVersionsVersion } = context.caller
    const awaitsHandshake = sasl !== undefined && sasl.principal === undefined && !sasl.expectsToken
    const isRepeated = awaitsHandshake && apiVersionsVersion !== undefined
    if (isRepeated && !departsFor(context, 'repeated ApiVersions')) return CLOSE_CONNECTION
    const { clientSoftwareName: name, clientSoftwareVersion: version } = request
    const isAccepted =
      context.apiVersion < 3 ||
      departsFor(context, 'any client name') ||
      name.startsWith(SOFTWARE_OF_SERVICES) ||
      [name, version].every((text) => /^[a-z\d](?:[a-z\d.-]*[a-z\d])?$/i.test(text))
    return isAccepted
      ? handle(context, request)
      : { errorCode: ErrorCode.INVALID_REQUEST, apiKeys: [] }
  }
}
