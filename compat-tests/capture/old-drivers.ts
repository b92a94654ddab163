import { kcat, python } from '../runner/toolchains.ts'
import { type Driver, run } from './drivers.ts'

/**
 * librdkafka with the protocol for brokers that do not support ApiVersions: messages with magic 0.
 */
const librdkafka: readonly Driver[] = ['0.8.2', '0.9.0.1'].map((release) => ({
  name: `kcat for ${release}`,
  run: async (address) => {
    const common = ['-b', address, '-t', `kcat-${release}`]
    const broker = ['-X', 'api.version.request=false', '-X', `broker.version.fallback=${release}`]
    await run('sh', ['-c', 'seq 1 20 | "$0" -P "$@"', kcat(), ...common, ...broker])
    const packed = ['-z', 'gzip', ...common, ...broker]
    await run('sh', ['-c', 'seq 1 20 | "$0" -P "$@"', kcat(), ...packed])
    await run(kcat(), ['-C', ...common, ...broker, '-e', '-o', 'beginning'])
  },
}))

/** Clients that use the record formats before record batches. */
export const oldClients: readonly Driver[] = [
  ...librdkafka,
  {
    name: 'kafka-python for 0.10',
    run: (address) => run(python(), ['drive-old.py', address, '0.10.1']),
  },
]
