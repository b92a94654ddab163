import {
  type ErrorCode,
  type WriteTxnMarkersRequestWritableTxnMarker as Marker,
  ProtocolError,
} from '#protocol'
import { eachElement } from '../each-partition.ts'
import type { Handler, RequestContext } from '../request-context.ts'

// WriteTxnMarkers v1–2
// Writes transaction markers to partitions that this broker leads. Sent by transaction coordinators
// on other brokers, and by admin clients to abort a hanging transaction (KIP-664).
// v1: flexible (KIP-482). v2: transaction version (KIP-890).
export const writeTxnMarkers: Handler<'WriteTxnMarkers'> = async (context, request) => {
  for (const { producerId } of request.markers) {
    // No producer has an id beyond the safe integers, and the response could not represent it.
    if (!Number.isSafeInteger(producerId)) throw new ProtocolError('a producer id is out of range')
  }
  return {
    markers: await eachElement(
      context,
      request.markers,
      (marker) => write(context, marker),
      (marker, errorCode) => result(marker, () => errorCode),
    ),
  }
}

async function write({ broker }: RequestContext, marker: Marker) {
  const partitions = marker.topics.flatMap(({ name, partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic: name, partition })),
  )
  const codes = await broker.localMarkers.write({
    producerId: marker.producerId,
    producerEpoch: marker.producerEpoch,
    committed: marker.transactionResult,
    coordinatorEpoch: marker.coordinatorEpoch,
    transactionVersion: marker.transactionVersion,
    partitions,
  })
  let next = 0
  return result(marker, () => codes[next++]!)
}

/** Builds the result of a marker. `nextCode` is called once per partition, in order. */
function result({ producerId, topics }: Marker, nextCode: () => ErrorCode) {
  return {
    producerId,
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({
        partitionIndex,
        errorCode: nextCode(),
      })),
    })),
  }
}
