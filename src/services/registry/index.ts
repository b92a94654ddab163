// A separate module, loaded with `import()`, so that the registry is read only by brokers that have
// one.
export { RegistryPort } from './registry-port.ts'
