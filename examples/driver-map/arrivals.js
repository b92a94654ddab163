// An ordinary Kafka consumer: it reads positions, and writes when each driver will arrive.
import { Kafka, logLevel, Partitioners } from 'kafkajs'

/** The speed is the average over this many positions. */
const TRACK_LENGTH = 8

/** Resolves to the function that stops it. */
export async function computeArrivals(brokers) {
  const kafka = new Kafka({ brokers, logLevel: logLevel.ERROR })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  const consumer = kafka.consumer({ groupId: 'arrivals', maxWaitTimeInMs: 100 })
  await Promise.all([producer.connect(), consumer.connect()])
  await consumer.subscribe({ topic: 'positions', fromBeginning: true })
  const tracks = new Map()
  await consumer.run({
    eachMessage: async ({ message }) => {
      const position = positionIn(message)
      if (position === undefined) return
      const key = String(message.key)
      const track = [...(tracks.get(key) ?? []), position].slice(-TRACK_LENGTH)
      tracks.set(key, track)
      const value = JSON.stringify(arrivalOf(track))
      await producer.send({ topic: 'arrivals', messages: [{ key, value }] })
    },
  })
  return () => consumer.disconnect().then(() => producer.disconnect())
}

/** Anybody may post to the topic. What is not a position is skipped. */
function positionIn({ value, timestamp }) {
  try {
    const { x, y, destination } = JSON.parse(value)
    const isValid = [x, y, destination.x, destination.y].every(Number.isFinite)
    return isValid ? { x, y, destination, ms: Number(timestamp) } : undefined
  } catch {
    return undefined
  }
}

function arrivalOf(track) {
  const last = track.at(-1)
  const driven = track.slice(1).reduce((sum, to, index) => sum + distance(track[index], to), 0)
  const metres = distance(last, last.destination)
  const seconds =
    driven === 0 ? null : Math.round(((last.ms - track[0].ms) * metres) / driven / 1000)
  return { destination: last.destination.name, metres, seconds }
}

/** Along the streets. */
function distance(from, to) {
  return Math.abs(to.x - from.x) + Math.abs(to.y - from.y)
}
