import type { Method } from '../../../../http/router.ts'

/** The routes for back ends, as in IoT Hub's service API, each with the name of its handler. */
export const OPERATIONS = [
  ['GET', '/devices', 'listDevices'],
  ['GET', '/devices/:id', 'getDevice'],
  ['PUT', '/devices/:id', 'putDevice'],
  ['DELETE', '/devices/:id', 'removeDevice'],
  ['POST', '/devices/:id/adopt', 'adoptDevice'],
  ['POST', '/devices/:id/messages/deviceBound', 'sendCommand'],
  ['POST', '/devices/:id/messages/devicebound', 'sendCommand'],
  ['GET', '/twins/:id', 'getTwin'],
  ['PATCH', '/twins/:id', 'updateTwin'],
  ['PUT', '/twins/:id', 'updateTwin'],
  ['POST', '/twins/:id/methods', 'invokeMethod'],
  ['GET', '/hub', 'describeHub'],
] as const satisfies readonly (readonly [Method, string, string])[]

export type OperationName = (typeof OPERATIONS)[number][2]

/** The answer to `GET /hub`: what a device needs besides its key. */
export interface HubDescription {
  /** The CA's certificate in PEM. Null if the listener has TLS with a certificate of its own. */
  readonly ca: string | null
  /** The hosts for which `ca` has signed. */
  readonly certificateNames: readonly string[] | null
  /** The port that is only for TLS, if there is one. */
  readonly tlsPort: number | null
  readonly telemetryTopic: string
  readonly commandTopic: string
}
