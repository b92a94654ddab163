import { onTestFinished } from 'vitest'
import { EMULATOR_LOGIN } from '../../../../src/config/event-hubs.ts'
import type { ServiceAddresses } from '../../../../src/embed/contract.ts'
import { WireClient } from './wire-client.ts'

/** Closes with the test. */
export function connected({ eventHubsUrl }: ServiceAddresses): WireClient {
  const client = WireClient.to(eventHubsUrl)
  onTestFinished(() => void client.socket.destroy())
  return client
}

export const loggedIn = (node: ServiceAddresses) => connected(node).open(EMULATOR_LOGIN)
