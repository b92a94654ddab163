/** Answers every frame with 60 constant bytes: the upper limit of the kernel and Node's sockets. */
import { listenRaw, sendPort } from './raw-listener.ts'

const response = Buffer.alloc(60)
response.writeInt32BE(56, 0)

sendPort(
  await listenRaw((socket) => ({
    frame: () => socket.write(response),
  })),
)
