import { useCallback, useEffect, useRef } from 'preact/hooks'
import { isDialogOpen } from '../dialog.tsx'

/** For this long after a move or a key, the visitor counts as aiming at a record or a button. */
const AIMING_MS = 1_500
const EVENTS = ['pointermove', 'pointerdown', 'pointerup', 'pointercancel', 'keydown'] as const

/**
 * Returns a test of whether the list of records must hold still. A browser drops a click if the
 * element under the pointer changes while the button is down, and a dialog ends with its row.
 */
export function useIsAiming(): () => boolean {
  const untilMs = useRef(0)
  useEffect(() => {
    const note = (event: PointerEvent | KeyboardEvent) => {
      const { target } = event
      const isInList = target instanceof Element && target.closest('.records, .pager') !== null
      const isPressed = event instanceof PointerEvent && event.buttons !== 0
      if (isInList) untilMs.current = isPressed ? Infinity : performance.now() + AIMING_MS
      else if (!isPressed) untilMs.current = 0
    }
    for (const type of EVENTS) addEventListener(type, note)
    return () => {
      for (const type of EVENTS) removeEventListener(type, note)
    }
  }, [])
  return useCallback(() => performance.now() < untilMs.current || isDialogOpen(), [])
}
