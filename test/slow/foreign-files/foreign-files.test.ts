import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { DISK_PLACES } from './disk-places.ts'

const PLACES = [...DISK_PLACES]

for (const { name, foreign, run } of PLACES) {
  it(`foreign files stay as they are: ${name}`, async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-foreign-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    let isPlanted = false
    await run(folder, () => {
      isPlanted = true
      for (const [path, content] of Object.entries(foreign)) {
        mkdirSync(dirname(join(folder, path)), { recursive: true })
        writeFileSync(join(folder, path), content)
      }
    })
    expect(isPlanted).toBe(true)
    const found = Object.keys(foreign).map((path) => {
      const file = join(folder, path)
      return [path, existsSync(file) ? readFileSync(file, 'utf8') : undefined]
    })
    expect(Object.fromEntries(found)).toEqual(foreign)
  })
}
