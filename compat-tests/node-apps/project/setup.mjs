import { brokerForAllTests } from 'ottla/vitest-setup'

export default brokerForAllTests({ topics: ['orders', 'invoices'] })
