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
  /** The button's name for screen readers, where several buttons have the same label. */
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

export function isDialogOpen(): boolean {
  return document.querySelector('dialog[open]') !== null
}

/** Keeps what somebody else has deleted while a dialog is open, which would vanish with its text. */
export function useKeptForDialog<Item>(item: Item | undefined): Item | undefined {
  const kept = useRef(item)
  if (item !== undefined || !isDialogOpen()) kept.current = item
  return kept.current
}

const TYPED_FIELDS = 'textarea, input:not([type=checkbox], [type=radio])'

interface DialogProps extends Closing {
  readonly title: string
  /** The label of the button that submits. Without one, the dialog can only be closed. */
  readonly action: string | undefined
  readonly isDestructive?: boolean
  readonly isDisabled?: boolean
  /** Carries out the dialog's action. If it rejects with a `Problem`, the dialog shows that. */
  readonly submit: () => Promise<void>
  /** Returns from a confirmation to the form. */
  readonly back?: (() => void) | undefined
  readonly children: ComponentChildren
}

/**
 * Makes Escape ask before it discards typed text. The key is caught as well as `cancel`, since
 * Chromium closes a dialog at the second `cancel` in a row, whatever its handler does.
 */
function useTypedText() {
  const hasTyped = useRef(false)
  const [isAsking, setIsAsking] = useState(false)
  const onCancel = (event: Event) => {
    if (!hasTyped.current) return
    event.preventDefault()
    setIsAsking(!isAsking)
  }
  const handlers = {
    onCancel,
    onKeyDown: (event: KeyboardEvent) => event.key === 'Escape' && onCancel(event),
    onInput: ({ target }: Event) => {
      hasTyped.current ||= target instanceof Element && target.matches(TYPED_FIELDS)
      setIsAsking(false)
    },
  }
  return { handlers, isAsking, keep: () => setIsAsking(false) }
}

/** Takes the focus, and gives it back when the visitor goes on. */
function DiscardQuestion({ keep, close }: Closing & { readonly keep: () => void }) {
  const button = useRef<HTMLButtonElement>(null)
  useLayoutEffect(() => {
    const before = document.activeElement
    button.current?.focus()
    return () => void (before instanceof HTMLElement && before.focus())
  }, [])
  return (
    <footer>
      <strong class="back" role="alert">
        Discard what you have typed?
      </strong>
      <button type="button" ref={button} onClick={keep}>
        Keep editing
      </button>
      <button type="button" class="danger" onClick={close}>
        Discard
      </button>
    </footer>
  )
}

/** A modal dialog. The browser traps the focus, closes it on Escape, and restores the focus. */
export function Dialog(props: DialogProps) {
  const { title, action, isDisabled = false, submit, back, close } = props
  const dialog = useRef<HTMLDialogElement>(null)
  const heading = useId()
  const [isBusy, setIsBusy] = useState(false)
  const [problem, setProblem] = useState<string>()
  const { handlers, isAsking, keep } = useTypedText()
  const step = `${back !== undefined} ${action !== undefined}`
  useLayoutEffect(() => {
    const shown = dialog.current
    shown?.showModal()
    return () => shown?.close()
  }, [])
  useLayoutEffect(() => {
    setProblem(undefined)
    // The confirming button never gets the focus, so that a second Enter destroys nothing.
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
    <dialog ref={dialog} aria-labelledby={heading} onClose={close} {...handlers}>
      <form onSubmit={submitted} aria-busy={isBusy}>
        <h2 id={heading}>{title}</h2>
        <div class="content">{props.children}</div>
        {problem !== undefined && (
          <p class="problem" role="alert">
            {problem}
          </p>
        )}
        {isAsking && <DiscardQuestion {...{ keep, close }} />}
        <Buttons {...props} isBusy={isBusy} isHidden={isAsking} />
      </form>
    </dialog>
  )
}

/** The buttons stay in the page while they are hidden, so that one can get the focus back. */
function Buttons(props: DialogProps & Readonly<Record<'isBusy' | 'isHidden', boolean>>) {
  const { action, isDestructive = false, isDisabled = false, back, close, isBusy } = props
  return (
    <footer hidden={props.isHidden}>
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
          // This avoids `disabled`, with which the button would lose the focus.
          aria-disabled={isDisabled || isBusy}
          // This ignores the second click of a double click on the previous step's button.
          onClick={(event) => event.detail > 1 && event.preventDefault()}
        >
          {action}
        </button>
      )}
    </footer>
  )
}
