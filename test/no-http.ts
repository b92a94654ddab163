import { type Http, NetworkError } from '../src/env/env.ts'

const refuse = () => Promise.reject(new NetworkError('ENETUNREACH', 'there is no HTTP here'))

/** For brokers without services. */
export const noHttp: Http = { listen: refuse, client: refuse }
