import { connectBroker } from 'ottla'
import * as vitest from 'vitest'
import { besideMsw } from './patterns.cjs'
import defineTests from './shared.cjs'

defineTests(vitest)

vitest.test('msw', ({ expect }) =>
  besideMsw(async () => expect(await (await connectBroker()).records('orders')).toEqual([])),
)
