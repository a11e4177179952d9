/** Defines the calls for topics. */
export type TopicCalls = Record<never, never>
