import { HttpError } from '../../../http/http-error.ts'

/** IoT Hub's errors. The first three digits of a code are the status. */
const CODES = {
  ArgumentInvalid: 400004,
  IotHubUnauthorizedAccess: 401002,
  IotHubQuotaExceeded: 403002,
  DeviceMaximumQueueDepthExceeded: 403004,
  DeviceNotFound: 404001,
  DeviceNotOnline: 404103,
  DeviceAlreadyExists: 409001,
  PreconditionFailed: 412001,
  MessageTooLarge: 413001,
  ThrottlingException: 429001,
  ServerError: 500001,
  BadDeviceResponse: 502001,
  ServiceUnavailable: 503001,
  GatewayTimeout: 504101,
} as const

export type ErrorName = keyof typeof CODES

/** An error with which the hub refuses a request of a back end or a device. */
export class HubError extends HttpError {
  readonly errorName: ErrorName

  constructor(errorName: ErrorName, message: string, headers?: HttpError['headers']) {
    super(Math.floor(CODES[errorName] / 1000), message, headers)
    this.errorName = errorName
  }

  /** The JSON body. Service SDKs read `Message`, and device SDKs `errorCode` and `message`. */
  get body(): object {
    const { errorName, message } = this
    return { Message: `ErrorCode:${errorName};${message}`, errorCode: CODES[errorName], message }
  }
}

export function invalid(message: string): HubError {
  return new HubError('ArgumentInvalid', message)
}

export function noSuchDevice(deviceId: string): HubError {
  return new HubError('DeviceNotFound', `there is no device ${deviceId}`)
}

const BY_STATUS: ReadonlyMap<number, ErrorName> = new Map([
  [400, 'ArgumentInvalid'],
  [401, 'IotHubUnauthorizedAccess'],
  [413, 'MessageTooLarge'],
  [429, 'ThrottlingException'],
])

/** Converts the result of `refusalFor` to IoT Hub's error. Undefined stands for a bug. */
export function asHubError(refusal: HttpError | undefined): HubError {
  if (refusal instanceof HubError) return refusal
  if (refusal === undefined) return new HubError('ServerError', 'the hub failed; its log says why')
  const { status, message, headers } = refusal
  return new HubError(BY_STATUS.get(status) ?? 'ServiceUnavailable', message, headers)
}

/** Throws unless `If-Match` is absent, or names this etag or `*`. */
export function checkEtag(ifMatch: string | undefined, etag: string): void {
  const tags = ifMatch?.split(',').map((tag) => tag.trim().replace(/^(?:W\/)?"(.*)"$/, '$1'))
  if (tags === undefined || tags.includes('*') || tags.includes(etag)) return
  throw new HubError('PreconditionFailed', `the etag is now ${etag}`)
}
