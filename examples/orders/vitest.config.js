// Clients pause before they reconnect, so a failover takes longer than the usual five seconds.
export default { test: { testTimeout: 60_000, hookTimeout: 60_000 } }
