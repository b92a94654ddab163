import { type ComponentChildren, createContext } from 'preact'
import { useContext, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Problem } from './loading.ts'

/** Whether to offer changes. The server decides about each. */
export const MayWrite = createContext(false)

export interface Closing {
  readonly close: () => void
}

interface OpenerProps {
  readonly label: string
  /** For screen readers, where several buttons have the same label. */
  readonly name?: string
  readonly look?: 'primary' | 'danger' | 'small'
  /** Shows the button in a console that only reads, too. */
  readonly onlyReads?: boolean
  readonly children: (close: () => void) => ComponentChildren
}

/** A button, and the dialog that it opens. */
export function Opener({ label, name, look, onlyReads = false, children }: OpenerProps) {
  const [isOpen, setIsOpen] = useState(false)
  if (!useContext(MayWrite) && !onlyReads) return null
  return (
    <>
      <button type="button" class={look} aria-label={name} onClick={() => setIsOpen(true)}>
        {label}
      </button>
      {isOpen && children(() => setIsOpen(false))}
    </>
  )
}

interface DialogProps extends Closing {
  readonly title: string
  /** The label of the button that submits. Without one, the dialog can only be closed. */
  readonly action: string | undefined
  readonly isDestructive?: boolean
  readonly isDisabled?: boolean
  /** A `Problem` is shown in the dialog. */
  readonly submit: () => Promise<void>
  /** Returns from a confirmation to the form. */
  readonly back?: (() => void) | undefined
  readonly children: ComponentChildren
}

/** The browser keeps the focus inside, closes it on Escape, and gives the focus back. */
export function Dialog(props: DialogProps) {
  const { title, action, isDestructive = false, isDisabled = false, submit, back, close } = props
  const dialog = useRef<HTMLDialogElement>(null)
  const heading = useId()
  const [isBusy, setIsBusy] = useState(false)
  const [problem, setProblem] = useState<string>()
  const step = `${back !== undefined} ${action !== undefined}`
  useLayoutEffect(() => {
    const shown = dialog.current
    shown?.showModal()
    return () => shown?.close()
  }, [])
  useLayoutEffect(() => {
    setProblem(undefined)
    // Never the button that confirms, so that a second Enter destroys nothing.
    dialog.current?.querySelector<HTMLElement>('input, select, textarea, .leave')?.focus()
  }, [step])
  const submitted = async (event: Event) => {
    event.preventDefault()
    if (isBusy || isDisabled) return
    setIsBusy(true)
    setProblem(undefined)
    try {
      await submit()
    } catch (error) {
      if (!(error instanceof Problem)) throw error
      setProblem(error.message)
    } finally {
      setIsBusy(false)
    }
  }
  return (
    <dialog ref={dialog} aria-labelledby={heading} onClose={close}>
      <form onSubmit={submitted} aria-busy={isBusy}>
        <h2 id={heading}>{title}</h2>
        <div class="content">{props.children}</div>
        {problem !== undefined && (
          <p class="problem" role="alert">
            {problem}
          </p>
        )}
        <footer>
          {back !== undefined && (
            <button type="button" class="back" onClick={back}>
              Back
            </button>
          )}
          <button type="button" class="leave" onClick={close}>
            {action === undefined ? 'Close' : 'Cancel'}
          </button>
          {action !== undefined && (
            <button
              type="submit"
              class={isDestructive ? 'primary danger' : 'primary'}
              // A button that is disabled would lose the focus.
              aria-disabled={isDisabled || isBusy}
              // The second half of a double click on the step before.
              onClick={(event) => event.detail > 1 && event.preventDefault()}
            >
              {action}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  )
}
