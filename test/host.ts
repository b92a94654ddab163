const { pid, platform } = process

/**
 * A loopback address that only this process uses, so that no other process takes a free port before
 * it is used. macOS has only one address, where that can happen.
 */
export const HOST =
  platform === 'darwin' ? '127.0.0.1' : `127.${1 + (pid >> 16)}.${(pid >> 8) & 255}.${pid & 255}`
