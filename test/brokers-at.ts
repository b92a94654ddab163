import { BrokerClient } from './broker-client.ts'
import { HOST } from './host.ts'

/** Returns the brokers that the node at this port lists, in the order of their ids. */
export async function brokersAt(port: number, host = HOST) {
  const client = await BrokerClient.connect(port, host)
  const { brokers } = await client.send('Metadata', 2, { topics: [] })
  client.close()
  return brokers.toSorted((one, other) => one.nodeId - other.nodeId)
}
