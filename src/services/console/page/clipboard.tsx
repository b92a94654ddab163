import { useRef } from 'preact/hooks'
import { Problem } from './loading.ts'
import { notify } from './notices.tsx'

/** A text for the clipboard, and the notice that says what was copied. */
export type Copied = readonly [text: string, done: string]

interface CopyButtonProps {
  readonly label: string
  /** Gets the text when the button is pressed. It may reject with `Problem`. */
  readonly load: () => Promise<Copied> | Copied
}

export function CopyButton({ label, load }: CopyButtonProps) {
  // Browsers allow copying only shortly after a click, so a late text waits for the next click.
  const waiting = useRef<Copied>(undefined)
  const copy = async () => {
    try {
      const copied = waiting.current ?? (await load())
      const isCopied = await writeToClipboard(copied[0])
      waiting.current = isCopied ? undefined : copied
      notify(
        isCopied ? copied[1] : 'Nothing is copied: the browser refused. Press the button again.',
      )
    } catch (error) {
      if (!(error instanceof Problem)) throw error
      notify(`Nothing is copied: ${error.message}`)
    }
  }
  return (
    <button type="button" onClick={copy}>
      {label}
    </button>
  )
}

async function writeToClipboard(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text)
    return true
  } catch {
    // Over plain HTTP, browsers have `navigator.clipboard` only for localhost.
    return copyByCommand(text)
  }
}

/** Hands the text to the copy command's event, since a text area would change its line ends. */
function copyByCommand(text: string): boolean {
  let isCopied = false
  const fill = (event: ClipboardEvent) => {
    event.preventDefault()
    event.clipboardData?.setData('text/plain', text)
    isCopied = event.clipboardData !== null
  }
  document.addEventListener('copy', fill)
  // Some browsers run the command only while something is selected.
  getSelection()?.selectAllChildren(document.querySelector('h1') ?? document.body)
  const hasRun = document.execCommand('copy')
  getSelection()?.removeAllRanges()
  document.removeEventListener('copy', fill)
  return hasRun && isCopied
}
