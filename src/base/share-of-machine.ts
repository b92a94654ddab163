/** A node without a memory limit takes this share of the machine. */
export const SHARE_OF_MACHINE = 0.75
