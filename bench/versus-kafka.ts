// npm run bench:kafka [-- --unsynced] [OPTIONS]
//
// Runs one of the two comparisons with Apache Kafka, whose comments list their options.
const isUnsynced = process.argv.includes('--unsynced')
process.argv = process.argv.filter((word) => word !== '--unsynced')
await import(isUnsynced ? './unsynced.ts' : './defaults.ts')
