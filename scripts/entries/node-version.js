'use strict'
// Throws on a Node that is too old. Every entry of the package loads this file first.
const MAJOR = 26
const MINOR = 15

const { node, bun, deno } = process.versions
const [major, minor] = node.split('.').map(Number)
// The minor version that Bun and Deno report says nothing about what they have.
const hasMinor = minor >= MINOR || bun !== undefined || deno !== undefined
if (major < MAJOR || (major === MAJOR && !hasMinor)) {
  throw new Error(`Ottla needs Node ${MAJOR}.${MINOR} or later, but this is Node ${node}.`)
}
