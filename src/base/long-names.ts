/**
 * V8 hashes a longer string by its length alone. As keys of a Map, a Set or an object, such strings
 * are all compared with each other, which takes seconds for a few thousand.
 */
export const MAX_HASHED_LENGTH = 16_383

/** How many names longer than `MAX_HASHED_LENGTH` one request may have. */
export const MAX_LONG_NAMES = 16

export const TOO_MANY_LONG_NAMES = `more than ${MAX_LONG_NAMES} names of over ${MAX_HASHED_LENGTH} characters`
