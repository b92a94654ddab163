import { expect, it, onTestFinished } from 'vitest'
import { errorName } from '#protocol'
import { LikeRefusals } from '../../../../src/broker/api/like-refusals.ts'
import { CAUSES } from '../../../../src/broker/api/refusal-causes.ts'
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
  /** True if `observe` calls a handler or a module directly, so that the broker notes no refusal. */
  readonly bypassesServer?: boolean
}

/** The refusals of the brokers that the running test has started with `started`. */
const refusals: LikeRefusals[] = []

export function reportOfRefusals(): string {
  return LikeRefusals.report(refusals)
}

export function testBothWays(cases: { readonly [Name in Departure]?: Case }): void {
  it.each(Object.entries(cases))('%s', async (name, one) => {
    const { observe, ottla, kafka, like = 'kafka-4.4', keptBy } = one
    expect(await observe({})).toEqual(ottla)
    expect(await observe({ 'ottla.like': like })).toEqual(kafka)
    const text = CAUSES.find(([cause]) => cause === name)?.[2]
    if (text !== undefined && !one.bypassesServer) expect(reportOfRefusals()).toContain(text)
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
  if (broker.context.likeRefusals !== undefined) refusals.push(broker.context.likeRefusals)
  onTestFinished(() => void refusals.splice(0))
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
