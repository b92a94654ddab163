// Moves the time of a Node process, and of all that it starts, by the milliseconds in a file:
// `OTTLA_TEST_LEAD=FILE NODE_OPTIONS='--require moved-clock.cjs'`. The file holds one double.
const childProcess = require('node:child_process')
const { openSync, readSync } = require('node:fs')

const { OTTLA_TEST_LEAD, NODE_OPTIONS } = process.env
const file = openSync(OTTLA_TEST_LEAD, 'r')
const lead = new Float64Array(1)
const { now } = Date
Date.now = () => {
  readSync(file, lead, 0, 8, 0)
  return now() + lead[0]
}

// The processes of connectors and queries inherit no variables.
const { spawn } = childProcess
childProcess.spawn = (command, words, options = {}) => {
  const env = { ...(options.env ?? process.env), OTTLA_TEST_LEAD, NODE_OPTIONS }
  return spawn(command, words, { ...options, env })
}
