/** The releases of Kafka that `--like` knows, newest first. */
export const RELEASES = ['kafka-4.4', 'kafka-4.0', 'kafka-3.9', 'kafka-3.6'] as const

export type Release = (typeof RELEASES)[number]
