// A file or link named kafka-topics or kafka-topics.sh runs `ottla kafka-topics`. The client
// commands are a separate program that starts in a third of the time, because health checks run
// them every few seconds.
export const mainScript = (build: string): string => `#!/usr/bin/env node
'use strict'
const { basename } = require('node:path')

const words = process.argv
const script = basename(words[1])
if (script.startsWith('kafka-')) words.splice(2, 0, script)
if (words[2]?.startsWith('kafka-')) words[2] = words[2].replace(/\\.sh$/, '')
const isClient =
  /^((help )?(kafka-(?!(server-start|dump-log) )|(topic|produce|consume|console|group|acl|user|quota|replay|import) )|help config |cluster info |config (?!keys ))/.test(
    words.slice(2, 4).join(' ') + ' ',
  )
// A cache from one command lacks the functions of the others, which would then be compiled at every
// start.
const command = /^(run|cluster|logs)$/.test(words[2]) ? words[2] : 'serve'
// Loading takes a third of the start. Clients that connect meanwhile wait instead of being refused.
const load = () => require('./load.js')('ottla', command + '-${build}')
if (isClient) require('./load.js')('tools', '${build}')
else if (words[2] === 'serve') require('./first-port.js').openFirstPort(words.slice(3), process.env).then(load)
else load()
`
