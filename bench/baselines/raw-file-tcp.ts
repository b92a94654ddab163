/**
 * Only sends a file: each frame causes one read from the page cache and one response of that size.
 */
import { openSync, readSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '../measuring.ts'
import { listenRaw, sendPort } from './raw-listener.ts'

const readBytes = Number(process.argv[2])
const fileBytes = 128 * 1024 * 1024
const directory = temporaryFolder('raw')
process.on('exit', () => rmSync(directory, { recursive: true, force: true }))
process.on('SIGTERM', () => process.exit(0))

const file = openSync(join(directory, 'log'), 'w+')
const block = Buffer.alloc(1024 * 1024, 1)
for (let written = 0; written < fileBytes; written += block.length) writeSync(file, block)

sendPort(
  await listenRaw((socket) => {
    let position = 0
    return {
      frame: () => {
        const bytes = Buffer.allocUnsafe(4 + readBytes)
        bytes.writeInt32BE(readBytes, 0)
        if (position + readBytes > fileBytes) position = 0
        readSync(file, bytes, 4, readBytes, position)
        position += readBytes
        socket.write(bytes)
      },
    }
  }),
)
