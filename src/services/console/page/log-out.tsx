import { LOGGED_OUT } from '../data.ts'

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
  const url = new URL('logout', location.origin + location.pathname)
  const request = new XMLHttpRequest()
  request.open('GET', url, true, LOGGED_OUT.user, LOGGED_OUT.password)
  request.addEventListener('loadend', () => location.replace(url))
  request.send()
}
