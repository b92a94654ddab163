import { tmpdir } from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { deleteRecords } from '../../../src/client/records-deletion.ts'
import { clusterClient } from '../../cluster-client.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import { loggedIn } from '../../unit/gateways/event-hubs/clients.ts'
import { event, partitionOf } from '../../unit/gateways/event-hubs/wire-client.ts'

it('the metrics of Event Hubs count connections, events and lost records', async () => {
  const ports = ['--port=0', '--set=ottla.eventhubs.port=0', '--set=ottla.metrics.port=0']
  const node = new OttlaProcess(['serve', '--memory', '-t', 'hub:1', ...ports], tmpdir())
  onTestFinished(() => void node.process.kill('SIGKILL'))
  const ready = JSON.parse((await node.prints(/^\{.*"msg":"ready"\}$/m))[0])
  const kafka = await clusterClient(ready.addresses[0])
  onTestFinished(() => kafka.close())

  const client = await loggedIn({ eventHubsUrl: ready.eventHubs })
  const sender = await client.attach(false, 'hub')
  for (const text of 'abcde') await sender.send(event(text))
  const receiver = await client.attach(true, partitionOf('hub'))
  await deleteRecords(kafka, [{ topic: 'hub', partition: 0, offset: 3 }])
  receiver.flow(10)

  const lines = async () =>
    (await (await fetch(ready.metrics)).text()).match(/^ottla_eventhubs.*/gm)
  await expect
    .poll(lines)
    .toEqual([
      'ottla_eventhubs_connections 1',
      'ottla_eventhubs_events_total{direction="sent"} 5',
      'ottla_eventhubs_events_total{direction="received"} 2',
      'ottla_eventhubs_records_lost_total 3',
    ])
})
