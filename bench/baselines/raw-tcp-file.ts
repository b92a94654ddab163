/**
 * Only writes to files: reads of up to 256 KiB, one write per frame, and a new file every 128 MB.
 */
import { closeSync, openSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '../measuring.ts'
import { listenRaw, sendPort } from './raw-listener.ts'

const fileBytes = 128 * 1024 * 1024
const directory = temporaryFolder('raw')
process.on('exit', () => rmSync(directory, { recursive: true, force: true }))
process.on('SIGTERM', () => process.exit(0))

const response = Buffer.alloc(60)
response.writeInt32BE(56, 0)
let files = 0

sendPort(
  await listenRaw((socket) => {
    let name = ''
    let file = -1
    let size = fileBytes
    return {
      piece: (bytes) => {
        if (size >= fileBytes) {
          if (file !== -1) {
            closeSync(file)
            rmSync(name)
          }
          name = join(directory, `${files++}`)
          file = openSync(name, 'w')
          size = 0
        }
        writeSync(file, bytes)
        size += bytes.length
      },
      frame: () => socket.write(response),
    }
  }),
)
