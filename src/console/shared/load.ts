/** Defines the calls for the charts. */
export type LoadCalls = Record<never, never>
