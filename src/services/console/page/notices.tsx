import type { ComponentChildren } from 'preact'
import { useEffect, useState } from 'preact/hooks'

const SHOWN_MS = 8_000

let show: (notice: ComponentChildren) => void = () => undefined

/** Says for a few seconds what has been done. */
export function notify(notice: ComponentChildren): void {
  show(notice)
}

export function Notices() {
  const [notice, setNotice] = useState<{ readonly content: ComponentChildren }>()
  show = (content) => setNotice({ content })
  useEffect(() => {
    const timer = setTimeout(() => setNotice(undefined), SHOWN_MS)
    return () => clearTimeout(timer)
  }, [notice])
  // Screen readers follow only a region that was there before its text.
  return (
    <div class="notices" role="status">
      {notice !== undefined && <p>{notice.content}</p>}
    </div>
  )
}
