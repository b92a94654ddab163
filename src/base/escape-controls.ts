/**
 * What a terminal obeys instead of showing: C0 and C1 controls, line separators, and the marks that
 * reorder text. Joiners are not among them, since emoji and several scripts need them.
 */
const CONTROLS = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu
const CONTROLS_BUT_LAYOUT = /[^\P{Cc}\n\t]|[\p{Bidi_Control}\u2028\u2029]/gu

/** Escapes all control characters as `\u001b`, so that a name or table cell stays on one line. */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, escaped)
}

/** Like `escapeControls`, but keeps line feeds and tabs. Escaped JSON has the same value. */
export function escapeControlsInLines(text: string): string {
  return text.replace(CONTROLS_BUT_LAYOUT, escaped)
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
