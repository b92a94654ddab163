// Loaded before the broker. Timers of a minute fire at once, and SIGUSR2 takes all free file
// descriptors.
const fs = require('node:fs')

const every = setInterval
let isShort = false

globalThis.setInterval = (run, ms, ...rest) => {
  if (ms !== 60_000) return every(run, ms, ...rest)
  return every(() => {
    if (!isShort) return
    takeAll()
    run()
    fs.writeSync(1, 'a minute without descriptors\n')
  }, 50)
}

process.on('SIGUSR2', () => {
  isShort = true
})

function takeAll() {
  try {
    for (;;) fs.openSync('/dev/null', 'r')
  } catch (error) {
    if (error.code !== 'EMFILE') throw error
  }
}
