require('./shared.cjs')(globalThis)
