#!/usr/bin/env node
'use strict'
const { existsSync } = require('node:fs')
const { basename, join } = require('node:path')

const main = join(__dirname, '../../dist/main.js')
if (existsSync(main)) {
  // The broker finds its threads beside the script in `argv`. A link named like a tool of Kafka
  // selects that tool.
  const name = basename(process.argv[1])
  process.argv.splice(1, 1, main, ...(name.startsWith('kafka-') ? [name] : []))
  require(main)
} else {
  console.error(`ottla: ${require('./not-built.js')}`)
  process.exitCode = 1
}
