// These are the operations of the AMQP request nodes `$cbs` and `$management`.
import { OffsetTime } from '../../client/offsets.ts'
import { AmqpError, notServed } from './amqp/amqp-error.ts'
import { arrayOf } from './amqp/encoder.ts'
import type { Message } from './amqp/message.ts'
import { entryOf, int, long, mapOf, textOf, timestamp, type Value } from './amqp/values.ts'
import type { Caller } from './gateway.ts'
import { lastEnqueuedFields, lastEventIn, offsetAt } from './positions.ts'

type Operation = (caller: Caller, request: Message) => Promise<Value>

/** The key is the node, the operation and, for `$management`, the entity type. */
export const OPERATIONS: ReadonlyMap<string, Operation> = new Map([
  ['$cbs put-token', putToken],
  ['$management READ com.microsoft:eventhub', readHub],
  ['$management READ com.microsoft:partition', readPartition],
])

export async function perform(caller: Caller, node: string, request: Message): Promise<Value> {
  const type = node === '$cbs' ? '' : ` ${given(request, 'type')}`
  const name = `${node} ${required(request, 'operation')}${type}`
  const operation = OPERATIONS.get(name)
  if (operation === undefined) throw notServed(`The operation '${name.slice(0, 200)}'`)
  return operation(caller, request)
}

async function putToken({ tokens }: Caller, request: Message): Promise<Value> {
  await tokens.put(required(request, 'name'), textOf(request.body[0]?.value) ?? '')
  return null
}

async function readHub(caller: Caller, request: Message): Promise<Value> {
  const { name, leaders } = await caller.gateway.hubs.find(await describedHub(caller, request))
  return mapOf({
    name,
    type: 'com.microsoft:eventhub',
    // A topic has no time of creation, and the SDKs need the field.
    created_at: timestamp(0),
    partition_count: int(leaders.length),
    partition_ids: arrayOf('string', Object.keys(leaders)),
    georeplication_factor: int(1),
  })
}

async function readPartition(caller: Caller, request: Message): Promise<Value> {
  const name = await describedHub(caller, request)
  const place = await caller.gateway.hubs.partitionOf(name, required(request, 'partition'))
  const start = await offsetAt(caller, place, OffsetTime.earliest)
  const end = await offsetAt(caller, place, OffsetTime.latest, 'read_committed')
  const last = await lastEventIn(caller, place, start, end)
  return mapOf({
    name,
    type: 'com.microsoft:partition',
    partition: String(place.partition),
    begin_sequence_number: long(Math.min(start, end - 1)),
    is_partition_empty: last === undefined,
    ...lastEnqueuedFields(last ?? { offset: end - 1, timestampMs: 0 }),
  })
}

/** Resolves to the name of the hub, if the client may describe it. */
async function describedHub({ tokens }: Caller, request: Message): Promise<string> {
  const hub = required(request, 'name').slice(0, 250)
  const path = `${hub}/$management`
  const token = given(request, 'security_token')
  if (token !== undefined) await tokens.put(`/${path}`, token)
  tokens.authorize('DESCRIBE', { path, hub, group: undefined, partition: undefined })
  return hub
}

function given(request: Message, name: string): string | undefined {
  return textOf(entryOf(request['application-properties'], name))
}

function required(request: Message, name: string): string {
  const text = given(request, name)
  if (text !== undefined) return text
  throw new AmqpError('com.microsoft:argument-error', `The request needs the string '${name}'.`)
}
