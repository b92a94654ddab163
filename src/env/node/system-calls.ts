import { readFileSync } from 'node:fs'
import { constants } from 'node:os'
import { once } from '../../base/once.ts'
import type { ReceiveBuffer } from '../socket.ts'
import { addressOf, cFunctions, intAt } from './libc.ts'

/** System calls that Node does not offer. */
export interface SystemCalls {
  /**
   * sendfile(2): copies up to `count` bytes from a file to a socket within the kernel. Returns how
   * many the socket has accepted, or -1 if it accepts none.
   */
  sendFile(socket: number, file: number, position: number, count: number): number
  /**
   * send(2) with MSG_MORE: the kernel keeps the bytes until more follow, instead of sending a small
   * packet. Returns how many the socket has accepted, or -1 if it accepts none.
   */
  sendBefore(socket: number, bytes: Buffer): number
  /** Has TCP acknowledge what the socket has received now, instead of with the response. */
  acknowledge(socket: number): void
  /** Has the socket accept no more while it holds this many bytes that it has not sent yet. */
  limitUnsent(socket: number, bytes: number): void
  receiveBuffer(socket: number): ReceiveBuffer | undefined
  setReceiveBuffer(socket: number, bytes: number): void
  /** Reports whether the page cache has this part of a file. */
  isCached(file: number, position: number, length: number): boolean
}

const FUNCTIONS = {
  __errno_location: { return: 'pointer' },
  sendfile: { return: 'i64', arguments: ['i32', 'i32', 'pointer', 'u64'] },
  send: { return: 'i64', arguments: ['i32', 'pointer', 'u64', 'i32'] },
  preadv2: { return: 'i64', arguments: ['i32', 'pointer', 'i32', 'i64', 'i32'] },
  setsockopt: { return: 'i32', arguments: ['i32', 'i32', 'i32', 'pointer', 'i32'] },
  getsockopt: { return: 'i32', arguments: ['i32', 'i32', 'i32', 'pointer', 'pointer'] },
} as const

/** Flag of preadv2(2): fail instead of waiting for the device. */
const RWF_NOWAIT = 8
const MSG_DONTWAIT = 0x40
const MSG_NOSIGNAL = 0x4000
const MSG_MORE = 0x8000
const SOL_SOCKET = 1
const SO_RCVBUF = 8
const IPPROTO_TCP = 6
const TCP_QUICKACK = 12
const TCP_NOTSENT_LOWAT = 25
/** With an even value of TCP_QUICKACK, Linux sends one acknowledgement and then delays again. */
const ONCE = 2
/**
 * The distance between the bytes that `isCached` probes. The kernel caches neighbouring pages
 * together.
 */
const SAMPLE_BYTES = 256 * 1024

/** The cap on SO_RCVBUF. Older kernels hide it from containers, and have 208 KiB by default. */
const maxReceiveOption = once(() => {
  try {
    return Number(readFileSync('/proc/sys/net/core/rmem_max', 'latin1'))
  } catch {
    return 208 * 1024
  }
})

let loaded: SystemCalls | 'unavailable' | undefined

/** Returns false if this system is known to lack the calls. Does not load them. */
export function maySendFiles(): boolean {
  return process.platform === 'linux' && loaded !== 'unavailable'
}

/** Returns the calls, or undefined if the system lacks them. */
export function systemCalls(): SystemCalls | undefined {
  loaded ??= load() ?? 'unavailable'
  return loaded === 'unavailable' ? undefined : loaded
}

function load(): SystemCalls | undefined {
  const libc = maySendFiles() ? cFunctions(FUNCTIONS) : undefined
  if (libc === undefined) return undefined
  const { sendfile, send, preadv2, setsockopt, getsockopt } = libc
  const errno = libc.__errno_location()
  // This probe must fail with EBADF. Any other error means that a sandbox forbids sendfile.
  sendfile(-1, -1, null, 0n)
  if (intAt(errno) !== constants.errno.EBADF) return undefined
  const sendFlags = MSG_DONTWAIT | MSG_NOSIGNAL | MSG_MORE
  const option = new Int32Array(1)
  const optionBytes = Int32Array.of(option.byteLength)
  const setOption = (socket: number, level: number, name: number, value: number) => {
    option[0] = value
    setsockopt(socket, level, name, option, option.byteLength)
  }
  // A struct iovec, which points to the one byte after it.
  const target = BigUint64Array.of(0n, 1n, 0n)
  target[0] = addressOf(target.subarray(2))
  const hasByte = (file: number, position: number) =>
    preadv2(file, target, 1, BigInt(position), RWF_NOWAIT) === 1n
  const offset = new BigInt64Array(1)
  return {
    sendFile: (socket, file, position, count) => {
      offset[0] = BigInt(position)
      return Number(sendfile(socket, file, offset, BigInt(count)))
    },
    sendBefore: (socket, bytes) => Number(send(socket, bytes, BigInt(bytes.length), sendFlags)),
    acknowledge: (socket) => setOption(socket, IPPROTO_TCP, TCP_QUICKACK, ONCE),
    limitUnsent: (socket, bytes) => setOption(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, bytes),
    receiveBuffer: (socket) =>
      getsockopt(socket, SOL_SOCKET, SO_RCVBUF, option, optionBytes) === 0
        ? { bytes: option[0]!, maxSetBytes: 2 * maxReceiveOption() }
        : undefined,
    // Linux doubles the value.
    setReceiveBuffer: (socket, bytes) => setOption(socket, SOL_SOCKET, SO_RCVBUF, bytes >>> 1),
    isCached: (file, position, length) => {
      const end = position + length
      for (let at = position; at < end; at += SAMPLE_BYTES) if (!hasByte(file, at)) return false
      return hasByte(file, end - 1)
    },
  }
}
