// Stands in for the drivers' phones. They know nothing of Kafka: each posts JSON over HTTP.
import { setTimeout } from 'node:timers/promises'
import { BLOCK, COLUMNS, PLACES, ROWS } from './page/city.js'

const VANS = 8
const REPORT_MS = 500

/** Returns the function that stops all drivers. */
export function drive(gateway) {
  const shift = { isOver: false }
  const vans = Array.from({ length: VANS }, (_, index) => van(gateway, `Van ${index + 1}`, shift))
  return async () => {
    shift.isOver = true
    await Promise.all(vans)
  }
}

async function van(gateway, name, shift) {
  // The name is the key, so the positions of one driver stay in order.
  const url = `${gateway}/v1/topics/positions/records?key=${encodeURIComponent(name)}`
  const at = { x: below(COLUMNS + 1) * BLOCK, y: below(ROWS + 1) * BLOCK }
  let destination = PLACES[below(PLACES.length)]
  const metresPerReport = 8 + below(6)
  while (!shift.isOver) {
    if (at.x === destination.x && at.y === destination.y) destination = PLACES[below(PLACES.length)]
    moveTowards(at, destination, metresPerReport)
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ...at, destination }),
    })
    const receipt = await response.json()
    if (!response.ok) console.error(`${name}: ${receipt.message}`)
    await setTimeout(REPORT_MS)
  }
}

/** Along the streets: first east or west, then north or south. */
function moveTowards(at, destination, metres) {
  const axis = at.x === destination.x ? 'y' : 'x'
  at[axis] += Math.max(-metres, Math.min(metres, destination[axis] - at[axis]))
}

function below(limit) {
  return Math.floor(Math.random() * limit)
}
