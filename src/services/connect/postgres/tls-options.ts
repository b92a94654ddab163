import { createPrivateKey, X509Certificate } from 'node:crypto'
import { posix } from 'node:path'
import { pathToFileURL } from 'node:url'
import type pg from 'pg'
import { errorText } from '../../../base/error-text.ts'
import { ConnectError } from '../errors.ts'
import type { TaskContext } from '../plugins/task.ts'
import { type Credential, isPem, type Server } from './server.ts'

export type TlsOptions = Exclude<pg.ClientConfig['ssl'], boolean | undefined>
type Files = Pick<TaskContext, 'openStore'>

/** This limit is larger than the certificates of all public authorities together. */
const MAX_FILE_BYTES = 1 << 20
const PEM_BLOCK = /-----BEGIN ([A-Z ]+)-----([^-]*(?:-(?!----)[^-]*)*)-----END \1-----/g

/** Returns the TLS options. Each connection reads the files anew, to get renewed certificates. */
export async function tlsOptionsOf(files: Files, server: Server): Promise<TlsOptions> {
  const read = async (name: Credential, toPem: (bytes: Buffer) => string) => {
    const source = server[name]
    if (source === undefined) return undefined
    try {
      return toPem(isPem(source) ? Buffer.from(source) : await readFile(files, source))
    } catch (error) {
      throw new ConnectError(`${server.keys[name]} cannot be used: ${errorText(error)}`)
    }
  }
  const ca = await read('rootCertificate', certificatesOf)
  const cert = await read('certificate', certificatesOf)
  const key = await read('key', (bytes) => keyOf(bytes, server.keyPassword))
  if ((cert === undefined) !== (key === undefined)) {
    throw new ConnectError(`Set both ${server.keys.certificate} and ${server.keys.key}, or neither`)
  }
  const { sslMode } = server
  return {
    // As in libpq, `require` verifies the certificate if it is told the authority.
    rejectUnauthorized: sslMode.startsWith('verify') || (sslMode === 'require' && ca !== undefined),
    ...(sslMode === 'verify-full' ? {} : { checkServerIdentity: () => undefined }),
    ...(ca === undefined ? {} : { ca, allowPartialTrustChain: true }),
    ...(cert === undefined || key === undefined ? {} : { cert, key }),
  }
}

async function readFile(files: Files, path: string): Promise<Buffer> {
  const store = await files.openStore({ url: pathToFileURL(posix.dirname(path)).href })
  try {
    const bytes = await store.readRange(posix.basename(path), 0, MAX_FILE_BYTES + 1)
    if (bytes === undefined) throw new Error(`there is no file ${path}`)
    if (bytes.length > MAX_FILE_BYTES) throw new Error(`${path} is larger than 1 MiB`)
    return bytes
  } finally {
    store.close()
  }
}

/** Returns the blocks of PEM, whatever an editor has done to encoding, line ends and blanks. */
function blocksOf(bytes: Buffer, kind: RegExp): string[] {
  // PEM is ASCII, so UTF-16 differs only by its zeros.
  const text = bytes.toString('latin1').replaceAll('\0', '')
  return [...text.matchAll(PEM_BLOCK)]
    .filter(([, label = '']) => kind.test(label))
    .map(([block]) => `${block.replace(/(?:(?<![ \t])[ \t]+)?(\r\n?|\n)[ \t]*/g, '\n')}\n`)
}

function certificatesOf(bytes: Buffer): string {
  const blocks = blocksOf(bytes, /CERTIFICATE$/)
  try {
    return (blocks.length > 0 ? blocks : [bytes]).map((one) => new X509Certificate(one)).join('')
  } catch (cause) {
    throw new Error('it is not a certificate in PEM or DER', { cause })
  }
}

/** Returns a private key in PEM. It also reads DER, which the JDBC driver of Debezium needs. */
function keyOf(bytes: Buffer, passphrase = ''): string {
  const [pem] = blocksOf(bytes, /PRIVATE KEY$/)
  try {
    const key =
      pem === undefined
        ? createPrivateKey({ key: bytes, format: 'der', type: 'pkcs8', passphrase })
        : createPrivateKey({ key: pem, passphrase })
    return key.export({ format: 'pem', type: 'pkcs8' }).toString()
  } catch {
    throw new Error('it is not a private key in PEM or PKCS #8, or its password is wrong')
  }
}
