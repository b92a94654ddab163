'use strict'
const { connectBroker, startBroker, startCluster } = loadLibrary()
// Node's ES module loader reads the exported names from this line.
module.exports = { connectBroker, startBroker, startCluster }

function loadLibrary() {
  try {
    return require('../../dist/index.js')
  } catch (error) {
    const isMissing = error.message.includes('../../dist/index.js')
    throw isMissing ? new Error(require('./not-built.js')) : error
  }
}
