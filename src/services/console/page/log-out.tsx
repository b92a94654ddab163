import { LOGGED_OUT } from '../data.ts'
import { endRequests } from './loading.ts'

export function LogOut() {
  return (
    <button type="button" class="small" onClick={logOut}>
      Log out
    </button>
  )
}

/**
 * A browser keeps a password until another login to the same realm succeeds. So it gets one that
 * opens nothing but the page `logout`. Unlike `fetch`, `XMLHttpRequest` can hand a login to it.
 */
function logOut(): void {
  endRequests()
  const url = new URL('logout', location.origin + location.pathname)
  const request = new XMLHttpRequest()
  request.open('GET', url, true, LOGGED_OUT.user, LOGGED_OUT.password)
  request.addEventListener('loadend', () => location.replace(url))
  request.send()
}
