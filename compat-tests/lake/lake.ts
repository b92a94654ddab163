// The sink for files with real workers, SeaweedFS, DuckDB, pyarrow and fastavro, and the converters
// and transforms beside those of Java.
import { print } from '../runner/check.ts'
import { seaweedVersion, startSeaweed } from '../servers/seaweed.ts'
import { readAvroFiles } from './avro-files.ts'
import { compareWithJava } from './beside-java.ts'
import { killBesideBucket, killBesideFolder, makeMistakes } from './faults.ts'
import { Site } from './site.ts'
import { pyarrowVersion } from './toolchain.ts'
import { compareValues } from './values.ts'

print({
  client: 'the sink for files',
  version: `SeaweedFS ${seaweedVersion}, pyarrow ${pyarrowVersion}`,
})
// It takes long to start, so all that needs no bucket comes first.
const starting = startSeaweed()
const site = await Site.start()
try {
  await Promise.all([site.startWorker(), compareWithJava()])
  await compareValues(site)
  await readAvroFiles(site.folder)
  await killBesideFolder(site)
  await killBesideBucket(site, await starting)
  await makeMistakes(site, await starting)
} finally {
  await site.dispose()
  await (await starting).dispose()
}
process.exit()
