// Loaded into a node with --require. Files in its working directory switch faults on: `clock-ahead`
// sets its wall clock two hours ahead, and `disk-hangs` leaves its writes and syncs unanswered.
const fs = require('node:fs')

const AHEAD_MS = 7_200_000
const POLL_MS = 100

let aheadMs = 0
let isHung = false

function look() {
  aheadMs = fs.existsSync('clock-ahead') ? AHEAD_MS : 0
  isHung = fs.existsSync('disk-hangs')
}

look()
setInterval(look, POLL_MS).unref()

const { now } = Date
Date.now = () => now() + aheadMs

for (const name of ['write', 'writev', 'fdatasync']) {
  const real = fs[name]
  fs[name] = (file, ...rest) => {
    // The first three descriptors are the node's own output.
    if (!isHung || file < 3) real(file, ...rest)
  }
}
