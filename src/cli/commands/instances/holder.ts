import { IN_USE_BY, PORT_IN_USE } from '../../../base/known-phrases.ts'
import { allInstances, currentFolder } from './find.ts'
import { brokersOf, type Instance, isAlive, isDetached, orNothing } from './instance-file.ts'

/** Returns a sentence on where an instance runs, and how to end it. */
export function howToEnd(instance: Instance, verb = 'runs'): string {
  const { command, pid, folder } = instance
  const isHere = folder === currentFolder()
  const how = isDetached(instance)
    ? `ottla stop${isHere ? '' : ' there'}`
    : 'Ctrl-C in its terminal'
  return `${command} ${verb} in ${isHere ? 'this folder' : folder} as process ${pid}; ${how} ends it`
}

/** Adds to the reason of a failed start which instance has the port or the directory, if one has. */
export function withHolder(reason: string): string {
  const [beforePort = '', afterPort] = reason.split(`: ${PORT_IN_USE}`)
  const port = afterPort === undefined ? undefined : beforePort.slice(beforePort.lastIndexOf(':'))
  const pid = /^\d+/.exec(reason.split(`${IN_USE_BY} process `)[1] ?? '')?.[0]
  if (port === undefined && pid === undefined) return reason
  const holds = (it: Instance) => {
    const addresses = [...brokersOf(it), ...Object.values(it.services ?? {}).flat()]
    return port ? addresses.some((address) => address.endsWith(port)) : it.pid === Number(pid)
  }
  const holder = orNothing(() => allInstances().filter(isAlive).find(holds))
  if (holder === undefined) return reason
  // In the same folder, another port would only lead to the locked data directory.
  const [cause] = holder.folder === currentFolder() ? reason.split('; choose ') : [reason]
  return `${cause}. An ${howToEnd(holder, 'already runs')}`
}
