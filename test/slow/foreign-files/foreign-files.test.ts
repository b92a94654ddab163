import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { BUCKET_PLACES } from './bucket-places.ts'
import { DISK_PLACES } from './disk-places.ts'

for (const { name, foreign, run } of [...DISK_PLACES, ...BUCKET_PLACES]) {
  it(`foreign files stay as they are: ${name}`, async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-foreign-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    let planted: Record<string, string> | undefined
    await run(folder, (more) => {
      planted ??= {}
      for (const [path, content] of Object.entries({ ...foreign, ...more })) {
        // Writing a file again would hide that it was changed.
        if (path in planted) continue
        planted[path] = content
        mkdirSync(dirname(join(folder, path)), { recursive: true })
        writeFileSync(join(folder, path), content)
      }
    })
    expect(planted).toBeDefined()
    const found = Object.keys(planted!).map((path) => {
      const file = join(folder, path)
      return [path, existsSync(file) ? readFileSync(file, 'utf8') : undefined]
    })
    expect(Object.fromEntries(found)).toEqual(planted)
  })
}
