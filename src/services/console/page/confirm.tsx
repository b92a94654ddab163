import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { type Closing, Dialog, Opener } from './dialog.tsx'
import { change } from './loading.ts'
import { notify } from './notices.tsx'

interface ConfirmProps<Result> {
  /** The label of the button that opens the dialog, and of the one that confirms. */
  readonly verb: string
  /** The dialog's title, if the verb and `what` do not make one. */
  readonly title?: string
  /** The words that follow the verb in the dialog's title. */
  readonly what: string
  readonly request: Readonly<Parameters<typeof change>>
  /** The notice afterwards. */
  readonly done: string | ((result: Result) => string)
  /** The address to go to afterwards. */
  readonly next?: string
  /** Why the change cannot be made yet. An open dialog follows it. */
  readonly whyNot?: string | undefined
  /** Makes the button small enough for a row of a table. */
  readonly isSmall?: boolean
  /** The text in the dialog that says what will happen. */
  readonly children: ComponentChildren
}

/** A button for a change without a form, which a dialog confirms. */
export function Confirm<Result>(props: ConfirmProps<Result>) {
  const { verb, what, request, isSmall = false } = props
  return (
    <Opener
      label={verb}
      {...(request[2] === 'DELETE' && { look: 'danger' })}
      {...(isSmall && { look: 'small', name: `${verb} ${what}` })}
    >
      {(close) => <Question close={close} {...props} />}
    </Opener>
  )
}

function Question<Result>(props: ConfirmProps<Result> & Closing) {
  // The first props are kept, so that the dialog does not change when the page's data reloads.
  const [{ verb, what, request, done, next, close, children }] = useState(props)
  const isDestructive = request[2] === 'DELETE'
  const submit = async () => {
    const result = await change<Result>(...request)
    notify(typeof done === 'string' ? done : done(result))
    close()
    if (next !== undefined) location.hash = next
  }
  return (
    <Dialog
      title={props.title ?? `${verb} ${what}`}
      action={verb}
      isDisabled={props.whyNot !== undefined}
      {...{ isDestructive, submit, close }}
    >
      {props.whyNot !== undefined && <p class="warning">{props.whyNot}</p>}
      <p class={isDestructive ? 'warning' : undefined}>{children}</p>
    </Dialog>
  )
}
