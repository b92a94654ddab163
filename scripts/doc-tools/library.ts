/**
 * Written by `npm run docs` from the types and their comments in `src/embed`; do not edit.
 *
 * This is the API reference for JavaScript and TypeScript. A name that ends in `?` is optional. An
 * option of the type `boolean` is off by default. A type also has the members of those it extends.
 * In short examples, `broker` comes from `await startBroker()`, and `assert` from `node:assert/strict`.
 *
 * | import from | start with |
 * | --- | --- |
 * | `ottla` | {@link startBroker}, {@link startCluster}, their {@link StartOptions options}, and {@link EmbeddedKafka what they return}; {@link connectBroker} |
 * | `ottla/vitest` | {@link test}, {@link clusterTest} |
 * | `ottla/matchers` | {@link matchers}, {@link BrokerMatchers} |
 * | `ottla/vitest-setup` | {@link brokerForAllTests} |
 * | `ottla/jest`, `ottla/jest-teardown` | their default exports, {@link setup} and {@link teardown} |
 * | `ottla/testcontainers` | {@link OttlaContainer} |
 *
 * @packageDocumentation
 */
export * from '../../dist/index.js'
export * from '../../dist/matchers.js'
export * from '../../dist/runner-jest.js'
export * from '../../dist/testcontainers.js'
export * from '../../dist/vitest.mjs'
export * from '../../dist/vitest-setup.mjs'
