import { SERVICES, type Service, type ServiceUrls, urlsBy } from '../launch/table.ts'
import { FLAG, type OptionKinds } from './checked-options.ts'
import type { ServiceAddresses, ServiceOptions } from './contract.ts'

// The published types cannot import the table. These fail to compile if they lack a service.
type Options = Pick<ServiceOptions, Service['option']>
type Addresses = Pick<ServiceAddresses, `${Service['option']}Url`>

/** `fromEntries` forgets which keys it was given. */
export const SERVICE_OPTIONS = Object.fromEntries(
  SERVICES.map(({ option }) => [option, FLAG]),
) as OptionKinds<Options>

export function servicesIn(options: Options): readonly Service[] {
  return SERVICES.filter(({ option }) => options[option] === true)
}

export function addressesOf(urls: ServiceUrls): Addresses {
  return urlsBy(({ option }) => `${option}Url`, urls)
}
