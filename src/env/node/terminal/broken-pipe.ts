import { fstatSync } from 'node:fs'
import { cFunctions } from '../libc.ts'

/** poll(2) reports these events even if the caller asks for none. */
const POLLERR = 0x8
const POLLHUP = 0x10

/**
 * Returns a function that reports whether the other end of a pipe is closed, as after `ottla
 * consume … | head`. Node finds out only when it writes. On Windows, the function always
 * returns false.
 */
export function brokenPipeCheck(fileDescriptor: number): () => boolean {
  const isPipe = process.platform !== 'win32' && fstatSync(fileDescriptor).isFIFO()
  const poll = isPipe
    ? cFunctions({ poll: { return: 'i32', arguments: ['pointer', 'u64', 'i32'] } })?.poll
    : undefined
  if (poll === undefined) return () => false
  // struct pollfd: an int for the file, a short for the events that are asked for, and one for
  // those that have occurred.
  const entry = new Int32Array([fileDescriptor, 0])
  const events = new Int16Array(entry.buffer)
  return () => poll(entry, 1n, 0) === 1 && ((events[3] ?? 0) & (POLLERR | POLLHUP)) !== 0
}
