/** Defines the calls for consumer groups. */
export type GroupCalls = Record<never, never>
