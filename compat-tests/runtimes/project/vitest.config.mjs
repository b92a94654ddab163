export default {
  test: { include: ['vitest.test.mjs'], globalSetup: ['ottla/vitest-setup'], testTimeout: 120_000 },
}
