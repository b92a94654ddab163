export * from './contract.ts'
export { startBroker } from './start-broker.ts'
export { startCluster } from './start-cluster.ts'
