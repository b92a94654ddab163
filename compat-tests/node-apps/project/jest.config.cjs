module.exports = {
  testMatch: ['**/*.jest.cjs'],
  testTimeout: 90_000,
  transform: {},
  globalSetup: 'ottla/jest',
  globalTeardown: 'ottla/jest-teardown',
  globals: { ottla: { topics: ['orders', 'invoices'] } },
}
