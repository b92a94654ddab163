module.exports = {
  testMatch: ['<rootDir>/jest.test.cjs'],
  globalSetup: 'ottla/jest',
  globalTeardown: 'ottla/jest-teardown',
  cacheDirectory: '<rootDir>/.jest',
  testTimeout: 120_000,
}
