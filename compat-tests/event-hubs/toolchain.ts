import { join } from 'node:path'
import {
  copyJars,
  goProgram,
  installOnce,
  pythonWith,
  requireProgram,
} from '../runner/toolchains.ts'

const JAVA_SDK_VERSION = '5.21.5'

/** Returns the command that runs the checks in Python. */
export function eventHubsPython(): string[] {
  const packages = [
    'azure-eventhub==5.15.1',
    'websocket-client==1.9.2',
    'python-qpid-proton==0.40.0',
  ]
  // Proton comes as source, and compiles in a third of the time without optimization.
  const flags = process.env['CFLAGS'] ?? ''
  process.env['CFLAGS'] = `${flags} -O0 -g0`
  try {
    return [pythonWith('event-hubs-python', packages), join(import.meta.dirname, 'sdk_checks.py')]
  } finally {
    process.env['CFLAGS'] = flags
  }
}

/** Returns the parameters with which `java` runs the checks. */
export function eventHubsJava(): string[] {
  requireProgram('javac')
  const jars = installOnce(`azure-messaging-eventhubs-${JAVA_SDK_VERSION}`, (target) =>
    copyJars('../event-hubs/pom.xml', target, [`-Dsdk.version=${JAVA_SDK_VERSION}`]),
  )
  return ['-cp', join(jars, '*'), join(import.meta.dirname, 'SdkChecks.java'), JAVA_SDK_VERSION]
}

/** In a module of their own, so that the other suites need not fetch Azure's libraries. */
export const eventHubsGo = () => goProgram('event-hubs-go', 'event-hubs/go')
