import { type DerElement, DerError, derElement, derElements, oidText } from './der.ts'

/** Attribute types with a keyword in RFC 2253. Java prints all others as OIDs. */
const KEYWORDS: ReadonlyMap<string, string> = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['2.5.4.6', 'C'],
  ['2.5.4.9', 'STREET'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
])

const TEXT_DECODERS: ReadonlyMap<number, (content: Buffer) => string> = new Map([
  [0x0c, (content) => content.toString('utf8')],
  [0x13, (content) => content.toString('latin1')],
  [0x14, (content) => content.toString('latin1')],
  [0x16, (content) => content.toString('latin1')],
  [0x12, (content) => content.toString('latin1')],
  [0x1e, (content) => Buffer.from(content).swap16().toString('utf16le')],
])

/**
 * Returns the subject of a certificate in the format of Java's X500Principal.getName() (RFC 2253),
 * for which Kafka's mapping rules, super users and ACLs are written: `CN=Ann,OU=Sales,O=Example`.
 * Throws `DerError`.
 */
export function subjectOf(certificate: Buffer): string {
  const [toBeSigned] = derElements(derElement(certificate).content)
  const fields = derElements(toBeSigned?.content ?? certificate)
  // The version field [0] exists from v2 on. It is followed by serial number, signature, issuer,
  // validity and subject.
  const subject = fields[fields[0]?.tag === 0xa0 ? 5 : 4]
  if (subject === undefined) throw new DerError('a certificate without a subject')
  return derElements(subject.content).reverse().map(relativeName).join(',')
}

function relativeName(set: DerElement): string {
  return derElements(set.content).map(attribute).join('+')
}

function attribute({ content }: DerElement): string {
  const [type, value] = derElements(content)
  if (type === undefined || value === undefined) throw new DerError('a name that is cut off')
  const oid = oidText(type.content)
  const keyword = KEYWORDS.get(oid)
  const decode = TEXT_DECODERS.get(value.tag)
  if (keyword === undefined || decode === undefined || (value.tag === 0x1e && odd(value.content))) {
    return `${keyword ?? oid}=#${value.whole.toString('hex')}`
  }
  return `${keyword}=${escaped(decode(value.content))}`
}

function odd({ length }: Buffer): boolean {
  return length % 2 === 1
}

function escaped(text: string): string {
  return text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/^[ \r]+|(?<![ \r])[ \r]+$/g, (edge) => edge.replace(/[ \r]/g, '\\$&'))
}
