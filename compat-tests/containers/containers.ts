// Tests of the container image; see README.md of compat-tests.
import { print } from '../runner/check.ts'
import { codecs } from './codecs.ts'
import { contracts } from './contracts.ts'
import { init } from './init.ts'
import { ottlaContainer } from './ottla-container.ts'
import { recipes, secureRecipe } from './recipes.ts'
import { severalNodes } from './several-nodes.ts'
import { sql } from './sql.ts'

print({ client: 'container image', version: '' })
await codecs()
await ottlaContainer()
await init()
await secureRecipe()
if (!process.argv.includes('--part')) {
  await sql()
  await contracts()
  await recipes()
  await severalNodes()
}
