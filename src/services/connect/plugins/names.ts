/** The rules for the names of connectors and topics. Each `rule` completes a message. */
export const CONNECTOR_NAME = {
  pattern: /^(?!\s|\.\.?$)[^\p{Cc}\p{Cs}]{1,200}(?<!\s)$/u,
  rule: 'up to 200 characters, no control character, and no blank at its ends',
}

export const TOPIC_NAME = {
  pattern: /^(?!\.\.?$)[\w.-]{1,249}$/,
  rule: 'up to 249 letters, digits, dots, hyphens and underscores',
}

export function simpleName(className: string): string {
  return className.slice(className.lastIndexOf('.') + 1)
}
