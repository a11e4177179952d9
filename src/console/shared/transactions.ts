/** Defines the calls for transactions. */
export type TransactionCalls = Record<never, never>
