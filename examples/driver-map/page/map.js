import { BLOCK, COLUMNS, PARKS, PLACES, RIVER, ROWS } from './city.js'

const gateway = document.querySelector('meta[name=gateway]').content
const map = document.querySelector('#map')
const layers = drawCity()
const drivers = new Map()

// An EventSource reconnects by itself, and the gateway resumes where it left off.
const streams = [
  follow('positions', '?fields=x,y,destination.x,destination.y', showPosition),
  follow('arrivals', '', showArrival),
]

function follow(topic, query, show) {
  const stream = new EventSource(`${gateway}/v1/topics/${topic}/events${query}`)
  stream.onmessage = ({ data }) => {
    const { key, value } = JSON.parse(data)
    if (key !== null && value?.destination !== undefined) show(driverNamed(key), value)
  }
  stream.onopen = stream.onerror = showStatus
  return stream
}

function showStatus() {
  const isLive = streams.every(({ readyState }) => readyState === EventSource.OPEN)
  const status = document.querySelector('#status')
  status.textContent = isLive ? 'Live' : 'Connecting'
  status.classList.toggle('live', isLive)
}

function showPosition({ marker, route }, { x, y, destination }) {
  marker.style.transform = `translate(${x}px, ${y}px)`
  route.setAttribute('d', `M${destination.x} ${destination.y} V${y} H${x}`)
}

function showArrival({ row }, { destination, metres, seconds }) {
  const time = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
  row.querySelector('.seconds').textContent = seconds === null ? '…' : time
  row.querySelector('.destination').textContent = `to ${destination}`
  row.querySelector('.metres').textContent = `${metres} m`
}

/** Names come from outside, so they are only ever set as text. */
function driverNamed(name) {
  if (drivers.has(name)) return drivers.get(name)
  const label = /\d{1,2}$/.exec(name)?.[0] ?? [...name][0]
  const marker = draw(layers.markers, 'g', { class: 'driver' })
  draw(marker, 'circle', { r: 17 })
  draw(marker, 'text').textContent = label
  const route = draw(layers.routes, 'path', { class: 'route' })
  const row = document.querySelector('#row').content.firstElementChild.cloneNode(true)
  row.querySelector('.badge').textContent = label
  row.querySelector('.name').textContent = name
  const hue = (Number(label) || drivers.size + 1) * 45 - 20
  for (const element of [marker, route, row]) element.style.setProperty('--hue', hue)
  drivers.set(name, { marker, route, row })
  const names = [...drivers.keys()].sort(new Intl.Collator('en', { numeric: true }).compare)
  document.querySelector('#arrivals').append(...names.map((each) => drivers.get(each).row))
  return drivers.get(name)
}

function drawCity() {
  const [width, height] = [COLUMNS * BLOCK, ROWS * BLOCK]
  map.setAttribute('viewBox', `-40 -40 ${width + 80} ${height + 80}`)
  for (let column = 0; column < COLUMNS; column++) {
    for (let row = 0; row < ROWS; row++) {
      const kind = PARKS.includes(`${column},${row}`) ? 'park' : 'block'
      const corner = { x: column * BLOCK + 11, y: row * BLOCK + 11 }
      draw(map, 'rect', { class: kind, ...corner, width: BLOCK - 22, height: BLOCK - 22, rx: 8 })
    }
  }
  draw(map, 'path', { class: 'river', d: RIVER })
  const avenues = Array.from({ length: COLUMNS + 1 }, (_, at) => `M${at * BLOCK} 0 V${height}`)
  const streets = Array.from({ length: ROWS + 1 }, (_, at) => `M0 ${at * BLOCK} H${width}`)
  draw(map, 'path', { class: 'street', d: [...avenues, ...streets].join(' ') })
  const routes = draw(map, 'g')
  for (const { name, x, y } of PLACES) {
    const place = draw(map, 'g', { class: 'place', transform: `translate(${x} ${y})` })
    draw(place, 'circle', { r: 9 })
    draw(place, 'text', { y: -26 }).textContent = name
  }
  return { routes, markers: draw(map, 'g') }
}

function draw(parent, name, attributes = {}) {
  const element = document.createElementNS(map.namespaceURI, name)
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value)
  return parent.appendChild(element)
}
