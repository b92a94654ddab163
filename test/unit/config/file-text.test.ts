import { describe, expect, it } from 'vitest'
import { clientProperties } from '../../../src/config/client-properties.ts'
import { fileText, lenientText, textReader } from '../../../src/config/file-text.ts'
import { parseProperties } from '../../../src/config/properties.ts'

const bytesOf = (text: string) => Buffer.from(text, 'latin1')

describe('the text of a file', () => {
  it.each([
    ['Windows-1252', 'a\r\nb\r5 \x80\n', 'line 3 is not valid UTF-8'],
    ['Windows-1251', '\xc1\xee\xf0\xf9', 'line 1 is not valid UTF-8'],
    ['UTF-8 that is cut off', '\xef\xbf\xbd\nK\xc3', 'line 2 is not valid UTF-8'],
    ['UTF-16 with half a pair', '\xff\xfea\0\n\0\0\xd8b\0', 'line 2 is not valid UTF-16LE'],
  ])('is refused with its line in %s', (_, bytes, message) => {
    expect(() => fileText(bytesOf(bytes))).toThrow(message)
  })

  it('has the named encoding, unless it has a byte order mark', () => {
    expect(fileText(bytesOf('\xc1\xee\xf0\xf9'), 'windows-1251')).toBe('Борщ')
    expect(fileText(Buffer.from('\ufeffБорщ'), 'windows-1251')).toBe('Борщ')
  })
})

describe('a file of properties', () => {
  const parsed = (bytes: string) => parseProperties(lenientText(bytesOf(bytes)))

  it('may have any byte in a comment', () => {
    expect(parsed('# 5 \x80\ncity=K\xc3\xb6ln')).toEqual([{ key: 'city', value: 'Köln', line: 2 }])
  })

  it.each(['a=1\nb=\x80', 'a=1\nb=\\\n#\x80'])('may have none in a value: %j', (bytes) => {
    expect(() => parsed(bytes)).toThrow('line 2 is not valid UTF-8')
  })

  it('of a config provider has comments, but the file of one secret has none', () => {
    const provided = (name: string, value: string) => {
      const className = `org.apache.kafka.common.config.provider.${name}ConfigProvider`
      const settings = Object.entries({
        'config.providers': 'p',
        'config.providers.p.class': className,
        secret: value,
      }).map(([key, value]) => ({ key, value, source: 'test' }))
      const read = textReader(() => bytesOf('#\x80\nkey=tea'))
      return clientProperties(settings, {}, read).get('secret')
    }
    expect(provided('File', `\${p:/file:key}`)).toBe('tea')
    expect(() => provided('Directory', `\${p:/folder:key}`)).toThrow('line 1 is not valid UTF-8')
  })
})
