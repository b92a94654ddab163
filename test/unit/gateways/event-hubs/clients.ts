import { onTestFinished } from 'vitest'
import { EMULATOR_LOGIN } from '../../../../src/config/event-hubs.ts'
import type { ServiceAddresses } from '../../../../src/embed/contract/contract.ts'
import { WireClient } from './wire-client.ts'

type Node = Pick<ServiceAddresses, 'eventHubsUrl'>

/** Closes with the test. */
export function connected({ eventHubsUrl }: Node): WireClient {
  const client = WireClient.to(eventHubsUrl)
  onTestFinished(() => void client.socket.destroy())
  return client
}

export const loggedIn = (node: Node) => connected(node).open(EMULATOR_LOGIN)
