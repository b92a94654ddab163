export default {
  test: {
    include: ['*.vitest.mjs'],
    testTimeout: 90_000,
    hookTimeout: 90_000,
    // `ottla run` brings the broker itself.
    globalSetup: process.env.OTTLA_ADMIN_URL ? [] : ['./setup.mjs'],
    server: { deps: { external: [/\.cjs$/] } },
  },
}
