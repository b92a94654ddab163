import { expect, it, onTestFinished } from 'vitest'
import { errorName } from '#protocol'
import type { Departure } from '../../../../src/config/like/departures.ts'
import type { Release } from '../../../../src/config/like/releases.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { startTestBroker } from '../../../start-broker.ts'

export type Settings = Record<string, string>

/** What a client observes with and without a departure. */
export interface Case {
  readonly observe: (like: Settings) => Promise<unknown>
  readonly ottla: unknown
  readonly kafka: unknown
  /** A release that drops the departure. Default: the newest. */
  readonly like?: Release
  /** A release that behaves as Ottla does. */
  readonly keptBy?: Release
}

export function testBothWays(cases: { readonly [Name in Departure]?: Case }): void {
  it.each(Object.entries(cases))('%s', async (_, one) => {
    const { observe, ottla, kafka, like = 'kafka-4.4', keptBy } = one
    expect(await observe({})).toEqual(ottla)
    expect(await observe({ 'ottla.like': like })).toEqual(kafka)
    if (keptBy !== undefined) expect(await observe({ 'ottla.like': keptBy })).toEqual(ottla)
  })
}

/** Starts a broker with the topic `a` of two partitions, and connects a client. */
export async function started(settings: Settings) {
  const broker = await startTestBroker({
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
    ...settings,
  })
  onTestFinished(() => broker.close())
  const size = { partitionCount: 2, replicationFactor: 1 }
  await broker.context.controller.topics.createOwnTopics([{ name: 'a', configs: [], ...size }])
  const connect = async () => {
    const client = await BrokerClient.connect(broker.port)
    onTestFinished(() => client.close())
    return client
  }
  return { context: broker.context, client: await connect(), connect }
}

/** Returns the name of the error in a response, or in a part of it. */
export function errorOf(part: { readonly errorCode: number } | undefined): string | undefined {
  return part && errorName(part.errorCode)
}
