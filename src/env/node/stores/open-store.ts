import { parseStoreUrl, STORE_URL_FORMS } from '../../../base/store-url.ts'
import { ObjectStoreError, type OpenObjectStore } from '../../object-store.ts'

export const openObjectStore: OpenObjectStore = async (settings) => {
  const location = parseStoreUrl(settings.url)
  if (location === undefined) {
    throw new ObjectStoreError('settings', `the URL of a store must be ${STORE_URL_FORMS}`)
  }
  if ('folder' in location) {
    const { FileStore } = await import('./file-store.ts')
    return new FileStore(settings.url, location.folder)
  }
  const { S3Store } = await import('./s3-store.ts')
  return new S3Store(settings, location)
}
