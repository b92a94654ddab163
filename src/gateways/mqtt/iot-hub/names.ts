import { OWN_TOPICS } from '../../../config/own-topics.ts'

/** Devices with their keys, their twins and sessions, and the certificate authority. */
export const DEVICES_TOPIC = OWN_TOPICS.devices.name
/** Direct methods on their way between nodes. */
export const CALLS_TOPIC = OWN_TOPICS.deviceCalls.name
