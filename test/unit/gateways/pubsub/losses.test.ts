import { expect, it, onTestFinished } from 'vitest'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { callAt, startGateway } from '../gateway.ts'
import { clientsFor, counted } from './subscriber.ts'

it('messages that are removed or expire before their acknowledgement count as lost', async () => {
  const lines: LogLine[] = []
  const logger = recordingLogger(lines, ['warn'])
  const { broker, client, close } = await startGateway({ pubsub: true, logger })
  onTestFinished(close)
  const clients = await clientsFor(broker.pubsubUrl)
  onTestFinished(async () => void (await clients.close()))
  const logged = () => lines.flatMap(({ fields }) => fields.lostRecords ?? [])
  const shown = async () => {
    const { text } = await callAt(broker.pubsubUrl ?? '', 'GET', '/v1/projects/default/owners')
    return JSON.parse(text).owners.map((each: { lostRecords?: string }) => each.lostRecords)
  }
  const topic = await clients.topic()
  const late = await topic.subscribe({ messageRetentionDuration: { seconds: 600 } }, 'late')
  const prompt = await topic.subscribe({}, 'prompt')
  await topic.publish(counted(10))
  await prompt.drain()

  await deleteRecords(client, [{ topic: topic.id, partition: 0, offset: 6 }])
  await expect.poll(logged).toEqual([6])
  expect(await shown()).toEqual(['6', undefined])

  await broker.clock.advance('11m')
  expect(await late.drain()).toEqual([])
  await expect.poll(shown).toEqual(['10', undefined])
  expect(logged()).toEqual([6, 4])
})
