// Stands in for the DNS of Kubernetes in the process that imports it: a name of the cluster has the
// address in the file of that name, in the folder CLUSTER_DNS, or does not exist. No name server
// is asked for it.
import dns from 'node:dns'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

const { lookup } = dns
const { lookup: promisedLookup } = dns.promises

async function addressOf(name) {
  if (!name.endsWith('.cluster.local')) return name
  try {
    return readFileSync(join(process.env.CLUSTER_DNS, name), 'utf8')
  } catch {
    throw Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' })
  }
}

dns.lookup = (name, ...rest) => {
  addressOf(name).then((address) => lookup(address, ...rest), rest.at(-1))
}
dns.promises.lookup = async (name, options) => promisedLookup(await addressOf(name), options)
