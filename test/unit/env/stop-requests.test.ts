import { EventEmitter } from 'node:events'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { onStopRequest } from '../../../src/env/node/process/stop-requests.ts'

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] })
})

afterEach(() => {
  vi.useRealTimers()
})

it('takes signals that arrive together for one request, and later ones for another', () => {
  const signals = new EventEmitter()
  const requests: string[] = []
  onStopRequest((signal) => requests.push(signal), signals)
  signals.emit('SIGINT')
  vi.advanceTimersByTime(20)
  signals.emit('SIGTERM')
  expect(requests).toEqual(['SIGINT'])
  vi.advanceTimersByTime(400)
  signals.emit('SIGHUP')
  expect(requests).toEqual(['SIGINT', 'SIGHUP'])
})

it('hears someone who keeps pressing Ctrl-C', () => {
  const signals = new EventEmitter()
  const requests: string[] = []
  onStopRequest((signal) => requests.push(signal), signals)
  for (let presses = 0; presses < 4; presses++) {
    signals.emit('SIGINT')
    vi.advanceTimersByTime(150)
  }
  expect(requests).toEqual(['SIGINT', 'SIGINT'])
})
